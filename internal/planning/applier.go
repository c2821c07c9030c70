package planning

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// stuckAfter is for how long the next primary applies nothing before it is asked who keeps it from that.
const stuckAfter = 3 * time.Second

// blockerRounds bounds how often the clients that do so are ended: they can come back.
const blockerRounds = 3

// applier is how the next primary gets on with what it has received.
type applier struct {
	journal  *journal
	sessions *sessionKiller
	mayKill  bool
	applied  gtid.Position
	since    time.Duration // when that was seen first, or the server was asked last
	rounds   int
	// blockers names who keeps it from applying more, "" for nobody.
	blockers string
	// remedies are what an operator can do about blockers, by the index of the step's record.
	remedies map[int]string
	// reporting is set while the step's detail is the progress.
	reporting bool
}

// report shows in a waiting step how much server i has left to apply, unless something blocks it.
func (a *applier) report(c Cluster, st Step, i int) {
	if takes, measured := c.catchUpTime(i); measured && a.blockers == "" {
		a.reporting = true
		a.journal.detail(st, fmt.Sprintf("%d transactions left, about %v", unapplied(&c.Servers[i]), takes.Round(time.Second)))
	} else {
		a.endReport(st)
	}
}

func (a *applier) endReport(st Step) {
	if a.reporting {
		a.reporting = false
		a.journal.detail(st, a.blockers)
	}
}

// waitsForApplier reports whether the promotion has to wait for the SQL thread of a server.
func (p Plan) waitsForApplier(server string) bool {
	return (p.Kind == operation.Failover || p.Kind == operation.Switchover) && (server == p.To || server == p.donor)
}

// freesReplicas reports whether the clients that hold up a needed replica are killed, because the old primary cannot go on serving.
func (p Plan) freesReplicas() bool { return p.Kind == operation.Failover || p.vacates }

// free looks, while a step waits for the next primary, for clients whose locks keep its SQL thread from
// going on. A failover ends their connections, which cost less than an outage. Those that are left it names.
func (a *applier) free(ctx context.Context, s Servers, st Step, to topology.Server, began time.Duration) string {
	now := s.Now()
	name := func(text, remedy string) {
		a.advise(st, remedy)
		if text != a.blockers {
			a.blockers = text
			a.journal.detail(st, text)
		}
	}
	if !a.applied.Equal(to.SlavePos) {
		a.applied, a.since = to.SlavePos, now
		name("", "")
	}
	if now-max(a.since, began) < stuckAfter {
		return a.blockers
	}
	a.since = now
	d := dialect.Of(to)
	if a.mayKill && a.rounds < blockerRounds {
		if found, _, err := sessions(ctx, s, to.Name, d.ApplierBlockers(a.sessions.keep)); err == nil && len(found) > 0 {
			a.rounds++
			a.journal.warn(to.Name + ": its SQL thread waited for a lock of a client, and could not apply what it had received")
			a.sessions.kill(ctx, s, to.Name, d, found)
			return ""
		}
	}
	name(blockers(ctx, s, to))
	return a.blockers
}

// blockers names the clients for whose locks the SQL thread of a server may wait, and says how to end them; "" for none.
func blockers(ctx context.Context, s Servers, server topology.Server) (text, remedy string) {
	found, _, err := sessions(ctx, s, server.Name, dialect.Of(server).ApplierBlockers(nil))
	if err != nil || len(found) == 0 {
		return "", ""
	}
	var names, kills []string
	for _, f := range found[:min(len(found), most)] {
		names = append(names, fmt.Sprintf("%s (KILL %d)", f.who, f.id))
		kills = append(kills, fmt.Sprintf("KILL %d (%s)", f.id, f.who))
	}
	remedy = "on " + server.Name + ", end the client whose lock blocks the SQL thread: " + strings.Join(kills, " or ")
	return fmt.Sprintf("the SQL thread of %s waits for a lock: end the client that holds it, %s%s",
		server.Name, strings.Join(names, " or "), andMore(len(found)-most)), remedy
}

func (a *applier) advise(st Step, remedy string) {
	if i, begun := a.journal.index[key(st)]; begun {
		a.remedies[i] = remedy
	}
}

// Remedy says what an operator must do so that a waiting step can go on; "" for nothing.
func (r *Run) Remedy() string {
	for i, st := range r.Record.Steps {
		if remedy := r.applier.remedies[i]; remedy != "" && st.Outcome == operation.Running {
			return remedy
		}
	}
	return ""
}
