package planning

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// repoints remembers the CHANGE MASTER steps that failed, which a server may yet finish or has left half done.
type repoints struct {
	unanswered []unanswered
	// halted are the servers whose replication may have been stopped and not started again.
	halted []string
}

// StopTakes is for how long a server may go on with a STOP SLAVE: for a minute where it has a part of a
// transaction that cannot be rolled back, and for as long as the rest of it takes.
const StopTakes = 90 * time.Second

// unanswered is a step that makes a server replicate from another one, sent on a connection on which
// that has not been answered.
type unanswered struct {
	server      string
	connection  uint64
	sent        time.Duration
	receiveOnly bool
	succeeded   <-chan struct{}
}

// ended reports whether the server can no longer be executing the step. own is the connection of the server's newest probe.
func (u unanswered) ended(s *topology.Server, own uint64, now time.Duration) bool {
	if isClosed(u.succeeded) {
		return true
	}
	restarted := !evidence.BootOf(s).RanAt(u.sent) // then the connection is somebody else's
	return now-u.sent >= StopTakes || restarted || (s.SentAt >= u.sent && own == u.connection)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// note takes the error of a repointing.
func (r *repoints) note(server string, receiveOnly bool, a Answer, now time.Duration) {
	if !errors.Is(a.Err, ErrNotSent) {
		r.halted = append(r.halted, server)
	}
	if !a.Known && a.Connection != 0 {
		r.unanswered = append(r.unanswered, unanswered{server, a.Connection, now, receiveOnly, a.Succeeded})
	}
}

// Halted names the servers that were to replicate from another one and may have been left with their
// replication stopped, as where a backup had locked them.
func (r *Run) Halted() []string { return r.repoints.halted }

// Lingers reports whether Lingering may have something to end.
func (r *Run) Lingers(now time.Duration) bool {
	return slices.ContainsFunc(r.repoints.unanswered, func(u unanswered) bool { return now-u.sent < StopTakes })
}

// Lingering are the calls that end what the run has sent to make servers replicate from
// another one, and that has not been answered. A server goes on with that though the run has ended, or
// has sent it again, after a STOP SLAVE that takes long, and would acknowledge commits of a primary that was
// replaced meanwhile. What was sent on a connection that has answered after that, as own says by server,
// has been carried out.
func (r *Run) Lingering(c Cluster, own func(server string) uint64) []Call {
	var out []Call
	for _, u := range r.repoints.unanswered {
		s, _ := c.server(u.server)
		if u.ended(&s, own(u.server), c.Now) {
			continue
		}
		d := dialect.Of(s)
		statements := []string{d.Kill(u.connection)}
		if len(s.Replication) == 1 && !u.receiveOnly && !c.receiveOnly(c.Index(u.server), &s.Replication[0]) {
			// It waits for the STOP SLAVE. What then only applies whoever is the primary monitor joins again.
			statements = append(statements, d.StartApplying(s.Replication[0].Name))
		}
		out = append(out, Call{Server: u.server, SQL: strings.Join(statements, ";"), Limit: StopTakes, Aside: true, Patience: asyncPatience})
	}
	return out
}
