package logins

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// certificates reports the certificates of the connections to the servers before they expire. It learns them from the logins that the
// monitor makes anyway: each minute, or each hour in a secondary that rests. Only while one is due does it ask for more logins.
type certificates struct {
	logins *account
	// readings read files and verify chains, which a tick must not wait for.
	readings  *background.Queries[tlsNeeds]
	refreshes *background.Queries[struct{}]
	seen      map[string]tlsNeeds
}

func newCertificates(logins *account) *certificates {
	return &certificates{logins, background.NewQueries[tlsNeeds](), background.NewQueries[struct{}](), map[string]tlsNeeds{}}
}

func (c *certificates) poll(ctx context.Context, e *env.Env, in Input) {
	if in.Fleet.Handshakes == nil {
		return
	}
	c.refreshes.Answers()
	for _, a := range c.readings.Answers() {
		c.seen[a.Server] = a.Value
	}
	for i := range in.Servers {
		s := &in.Servers[i]
		switch h := in.Fleet.Handshakes.Last(s.Name); {
		case len(h.Server) == 0:
			delete(c.seen, s.Name)
		case !h.At.Equal(c.seen[s.Name].at) && c.readings.IsDue(s, in.Now):
			name, monitor, replicas := s.Name, e.Monitor, replicasOf(s.Name, in, e.Policy.ReplicationTLSOptions)
			c.readings.Start(ctx, name, in.Now, func() (tlsNeeds, error) { return readNeeds(name, monitor, h, replicas), nil })
		case c.seen[s.Name].outdated(e.Clock.Wall()) && c.refreshes.IsDue(s, in.Now):
			c.refresh(ctx, in, s.Name)
		}
	}
}

// refresh causes a whole login, because a server counts a bare handshake towards max_connect_errors.
func (c *certificates) refresh(ctx context.Context, in Input, server string) {
	asReplica := false
	if in.TLS { // the monitor's own connections may be in the clear
		_, asReplica = c.logins.hurry(server, 0)
	}
	c.refreshes.Start(ctx, server, in.Now+loginInterval, func() (struct{}, error) {
		began := time.Now()
		_, err := in.Fleet.Look(ctx, server, "DO 0") // such a statement gets a new connection
		if err == nil && !asReplica {
			in.Fleet.Handshakes.Forget(server, began) // TLS has been turned off
		}
		return struct{}{}, err
	})
}

func (c *certificates) report(e *env.Env, s *snapshot.Snapshot, r *Report) {
	for name := range c.readings.Pending {
		r.Pending = r.Pending || c.seen[name].at.IsZero()
	}
	for i := range s.Servers {
		for _, u := range c.due(&s.Servers[i]) {
			f := snapshot.Fault{Code: report.CodeCertificateExpiry, Server: u.server,
				Text: u.Describe(e.Clock.Wall()), Remedy: dialer.RenewalRemedy}
			if !slices.Contains(r.Faults, f) {
				r.Faults = append(r.Faults, f)
			}
		}
	}
}

// annotate puts the expired certificates that new connections to a server need on that server, where readiness and planners find them.
func (c *certificates) annotate(e *env.Env, sv *topology.Server) {
	for _, u := range c.due(sv) {
		now := e.Clock.Wall()
		f := topology.Fault{Code: report.CodeCertificateExpiry, Text: u.Describe(now), Remedy: dialer.RenewalRemedy}
		if u.Expired(now) && !slices.Contains(sv.Faults, f) {
			sv.Faults = append(slices.Clip(sv.Faults), f)
		}
	}
}

// due leaves out what may have been renewed: a certificate that has become due since the handshake, and those of a server that is down.
func (c *certificates) due(s *topology.Server) (due []certificateUse) {
	seen := c.seen[s.Name]
	for _, u := range seen.uses {
		if s.Up() && u.Due(seen.at) {
			due = append(due, u)
		}
	}
	return due
}
