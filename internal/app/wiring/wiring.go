// Package wiring turns a checked configuration into monitors.
package wiring

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Config makes the configuration of a monitor from its part of the file.
// version is that of the program. It reads the files that TLS settings name.
func Config(c config.Cluster, version string) (monitor.Config, error) {
	mode, err := election.ParseMode(c.Quorum)
	if err != nil {
		return monitor.Config{}, fmt.Errorf("cluster %s: %w", c.Name, err)
	}
	cfg := monitor.Config{
		Flavor:  map[string]topology.Flavor{config.FlavorMariaDB: topology.MariaDB, config.FlavorMySQL: topology.MySQL}[c.Flavor],
		Cluster: c.Name, Name: c.MonitorName, Version: version, User: c.User, Password: c.Password.Reveal(),
		ClusterID: c.ID, ClusterKey: c.Key.Reveal(), Site: c.Ports.Site,
		Quorum: mode, Interval: c.Interval, Timeout: c.Timeout, Failcount: c.Failcount, AllowUnsafeFailcount: c.AllowUnsafeFailcount,
		WaitTimeoutFloor: c.WaitTimeoutFloor, ServerLock: c.ServerLock, PrimaryLock: c.PrimaryLock,
		TrustedLockUsers: c.TrustedLockUsers, Passive: c.Passive, LagLimit: c.LagLimit, KeepManualReadOnly: c.KeepManualReadOnly,
		Policy: operation.Policy(c.Operations), ProxyProtocol: c.Ports.ProxyProtocol && (c.Ports.Write != "" || c.Ports.Read != ""),
	}
	cfg.Policy.ReplicationTLSOptions = replicationTLS(c.Servers)
	if cfg.LagLimit == 0 {
		cfg.LagLimit = -1
	}
	var problems []error
	for _, s := range c.Servers {
		if s.TLS.Mode == config.TLSVerifyIdentity && s.TLS.ServerName == "" {
			s.TLS.ServerName, _, _ = net.SplitHostPort(s.Address) // none for a socket
		}
		t, err := TLS(s.TLS)
		if err != nil {
			problems = append(problems, fmt.Errorf("cluster %s: server %s: %w", c.Name, s.Name, err))
		}
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{
			Name: s.Name, Address: s.Address, PrivateAddress: s.PrivateAddress, NoVote: s.Votes == 0,
			Promotion: topology.Promotion(s.Promotion), Maintenance: s.Maintenance, Drain: s.Drain, Site: s.Site, Witness: s.Witness,
			User: s.User, Password: s.Password.Reveal(), TLS: t, TLSOptional: s.TLS.Mode == config.TLSPreferred,
			TLSDisabled: s.TLS.Mode == config.TLSDisabled,
		})
	}
	cfg.TLSDisabled = c.TLS.Mode == config.TLSDisabled
	cfg.AddedServers = monitor.AddedServers{TLSOptional: c.TLS.Mode == config.TLSPreferred, ReplicationTLS: c.ReplicationTLS}
	if cfg.AddedServers.TLS, err = TLS(c.TLS); err != nil && len(problems) == 0 {
		problems = append(problems, fmt.Errorf("cluster %s: %w", c.Name, err))
	}
	return cfg, errors.Join(problems...)
}

// replicationTLS collects the options of the servers that have any; nil if none has.
func replicationTLS(servers []config.Server) map[string]topology.ReplicationTLS {
	options := map[string]topology.ReplicationTLS{}
	for _, s := range servers {
		if s.ReplicationTLS != (topology.ReplicationTLS{}) {
			options[s.Name] = s.ReplicationTLS
		}
	}
	if len(options) == 0 {
		return nil
	}
	return options
}

// TLS makes the TLS settings of a mode. They are nil if TLS is disabled, and also without a mode, which leaves the choice
// to the monitor or to the program that has loaded the file.
func TLS(t config.TLS) (*tls.Config, error) {
	if t.Mode == config.TLSDisabled || t.Mode == "" {
		return nil, nil //nolint:nilnil // nil is valid in monitor.Config
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName}
	if t.CA != "" {
		roots, err := authorities(t.CA)
		if err != nil {
			return nil, err
		}
		cfg.RootCAs = dialer.RereadableRoots(roots)
	}
	if t.Cert != "" {
		pair, err := textfile.KeyPair(t.Cert, t.Key)
		if err != nil {
			return nil, fmt.Errorf("tls_cert and tls_key: %w", err)
		}
		cfg.GetClientCertificate = clientCertificate(t.Cert, t.Key, pair)
	}
	switch {
	case t.Mode == config.TLSPreferred, t.Mode == config.TLSRequired:
		cfg.InsecureSkipVerify = true
	case t.Mode == config.TLSVerifyCA:
		dialer.VerifyPeer(cfg, "")
	case t.ServerName != "": // else who connects says which name it must be
		dialer.VerifyPeer(cfg, t.ServerName)
	}
	return cfg, nil
}

// authorities reads a file of them, and again for each connection, as clientCertificate
// does.
func authorities(path string) (func() *x509.CertPool, error) {
	read := func() (*x509.CertPool, error) {
		pool, err := textfile.CertPool(path)
		if err != nil {
			return nil, fmt.Errorf("tls_ca: %w", err)
		}
		return pool, nil
	}
	first, err := read()
	var last atomic.Pointer[x509.CertPool]
	last.Store(first)
	return func() *x509.CertPool {
		if now, err := read(); err == nil {
			last.Store(now)
		}
		return last.Load()
	}, err
}

// clientCertificate reads a certificate again for each connection, so that one that
// was renewed is used from then on. While the files cannot be read, or do not belong
// together, that is the one before.
func clientCertificate(cert, key string, pair tls.Certificate) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	var last atomic.Pointer[tls.Certificate]
	last.Store(&pair)
	return func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if now, err := textfile.KeyPair(cert, key); err == nil {
			last.Store(&now)
		}
		return last.Load(), nil
	}
}
