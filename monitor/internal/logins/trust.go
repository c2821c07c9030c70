package logins

import (
	"context"
	"crypto/x509"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// trustInterval is how often the CA file is read.
const trustInterval = 10 * time.Second

// trust checks that a replica on this host would accept the certificates of the other servers. It judges the last handshake
// instead of trying one with the replica's CA, because a server counts failed handshakes towards max_connect_errors.
type trust struct {
	logins   *account
	readings *background.Queries[mismatch]
	found    map[string]mismatch
}

// mismatch is a certificate that the replica would refuse; the zero value for none.
type mismatch struct {
	handshakeAt time.Time
	// confirmed is true once a later handshake has shown it too. The first may be from before a renewal.
	confirmed bool
}

func newTrust(logins *account) *trust {
	return &trust{logins, background.NewQueries[mismatch](), map[string]mismatch{}}
}

func (t *trust) poll(ctx context.Context, e *env.Env, in Input) {
	for _, a := range t.readings.Answers() {
		t.record(a.Server, a.Value, in.Now)
	}
	if in.Fleet.Handshakes == nil || !in.TLS || len(in.Local) == 0 {
		clear(t.found)
		return
	}
	for s := range t.readings.Due(in.Servers, in.Now) {
		h, replicas := in.Fleet.Handshakes.Last(s.Name), localVerifiers(&s, in, e.Policy.ReplicationTLSOptions)
		t.readings.Start(ctx, s.Name, in.Now+trustInterval, func() (m mismatch, _ error) {
			if slices.ContainsFunc(replicas, func(v verifier) bool { return v.refuses(h.Server) }) {
				m.handshakeAt = h.At
			}
			return m, nil
		})
	}
}

// record asks for a new handshake at once to confirm a mismatch, and then at the usual interval to see it end.
func (t *trust) record(server string, m mismatch, now time.Duration) {
	if m.handshakeAt.IsZero() {
		delete(t.found, server)
		return
	}
	before, known := t.found[server]
	m.confirmed = before.confirmed || known && m.handshakeAt.After(before.handshakeAt)
	if t.found[server] = m; !known || now-t.logins.startedAt[server] >= loginInterval {
		t.logins.hurry(server, 0)
	}
}

// verifier is what a replica demands of its source's certificate. An empty field demands nothing.
type verifier struct{ caFile, host string }

func (v verifier) refuses(chain []*x509.Certificate) bool {
	lacksName := v.host != "" && len(chain) > 0 && dialer.LacksName(chain[0], v.host)
	return lacksName || dialer.NoneIssued(dialer.ReadCertificates(v.caFile), chain)
}

// localVerifiers describes the servers on this host as replicas of a source. Only a configured file is read, as for replicaTLS.
func localVerifiers(source *topology.Server, in Input, configured map[string]topology.ReplicationTLS) (out []verifier) {
	for _, name := range in.Local {
		s, o := &in.Servers[snapshot.Index(in.Servers, name)], configured[name]
		if name == source.Name || s.Witness || source.Witness || o.CA == "" {
			continue
		}
		var v verifier
		verifies := o.Verify == topology.VerifyOn
		if o.CAPath == "" && (verifies || s.Flavor == topology.MySQL) { // MariaDB may ignore a CA that it is not told to verify
			v.caFile = o.CA
		}
		if verifies && !topology.Loopback(peerHost(source)) {
			v.host = peerHost(source)
		}
		out = append(out, v)
	}
	return out
}
