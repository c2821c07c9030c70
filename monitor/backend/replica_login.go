package backend

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/textfile"
	"github.com/lockstep-ha/lockstep/topology"
)

// ErrNoReplicaCertificate marks a refused login that says nothing about the replicas: they
// present a client certificate that the monitor could not present.
var ErrNoReplicaCertificate = errors.New("not conclusive, because replication_tls_cert and replication_tls_key cannot be read on this host")

// LogInAsReplica is LogIn with the client certificate of one of the server's replicas, if they
// have any. The options are by server name.
func (f *Fleet) LogInAsReplica(ctx context.Context, server, user, password string, overTLS bool,
	options map[string]topology.ReplicationTLS,
) error {
	pair, configured := replicaCertificate(server, options)
	if pair == nil || !overTLS {
		err := f.LogIn(ctx, server, user, password, overTLS)
		if configured && overTLS && topology.PasswordRefused(uint64(Code(err))) {
			return fmt.Errorf("%w; %w", err, ErrNoReplicaCertificate)
		}
		return err
	}
	srv := f.byName[server].srv
	srv.User, srv.Password = user, password
	if srv.TLS = srv.TLS.Clone(); srv.TLS == nil {
		srv.TLS, srv.TLSOptional = &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}, true
	}
	srv.TLS.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pair, nil }
	return LogIn(ctx, srv, f.cfg.Timing.Timeout)
}

// replicaCertificate returns the first certificate of another server that this host can read.
// The paths are those of the database hosts, so often there is none.
func replicaCertificate(source string, options map[string]topology.ReplicationTLS) (pair *tls.Certificate, configured bool) {
	for _, name := range slices.Sorted(maps.Keys(options)) {
		o := options[name]
		if o.Cert == "" {
			continue
		}
		configured = true
		if name == source {
			continue
		}
		if pair, err := textfile.KeyPair(o.Cert, o.Key); err == nil {
			return &pair, true
		}
	}
	return nil, configured
}
