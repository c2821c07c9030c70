package operation

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// stuckAfter is for how long the next primary applies nothing before it is asked who keeps it from that.
const stuckAfter = 3 * time.Second

// blockerRounds bounds how often the clients that do so are ended: they can come back.
const blockerRounds = 3

// applier is how the next primary gets on with what it has received.
type applier struct {
	applied gtid.Position
	since   time.Duration // when that was seen first, or the server was asked last
	rounds  int
	// blockers names who keeps it from applying more, "" for nobody.
	blockers string
}

// freeApplier looks, while a step waits for the next primary, for clients whose locks keep its SQL thread from
// going on. A failover ends their connections, which cost less than an outage. Those that are left it names.
func (r *Run) freeApplier(ctx context.Context, c Cluster, s Servers, st Step) string {
	to, _ := c.server(st.Server)
	awaited := to.Name == r.Plan.To || to.Name == r.Plan.donor
	if (r.Plan.Kind != Failover && r.Plan.Kind != Switchover) || !awaited || !to.Up() {
		return ""
	}
	a, now := &r.applier, s.Now()
	name := func(text string) {
		if text != a.blockers {
			a.blockers, r.Record.Steps[r.steps[key(st)]].Detail = text, text
		}
	}
	if !a.applied.Equal(to.SlavePos) {
		a.applied, a.since = to.SlavePos, now
		name("")
	}
	if now-max(a.since, r.began) < stuckAfter {
		return a.blockers
	}
	a.since = now
	st.speaks = dialect.Of(to)
	if r.Plan.Kind == Failover && a.rounds < blockerRounds {
		if found, _, err := sessions(ctx, s, to.Name, st.speaks.ApplierBlockers(r.p.KeepConnections)); err == nil && len(found) > 0 {
			a.rounds++
			r.warn(to.Name + ": its SQL thread waited for a lock of a client, and could not apply what it had received")
			r.kill(ctx, s, st, to.Name, found)
			return ""
		}
	}
	name(blockers(ctx, s, to))
	return a.blockers
}

// blockers names the clients for whose locks the SQL thread of a server may wait, "" for none.
func blockers(ctx context.Context, s Servers, server topology.Server) string {
	found, _, err := sessions(ctx, s, server.Name, dialect.Of(server).ApplierBlockers(nil))
	if err != nil || len(found) == 0 {
		return ""
	}
	var names []string
	for _, f := range found[:min(len(found), most)] {
		names = append(names, fmt.Sprintf("%s (KILL %d)", f.who, f.id))
	}
	return fmt.Sprintf("the SQL thread of %s waits for a lock: end the client that holds it, %s%s", server.Name, strings.Join(names, " or "), andMore(len(found)-most))
}

func also(why, more string) string {
	if more == "" {
		return why
	}
	return why + "; " + more
}
