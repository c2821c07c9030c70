package planning

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// briefStop is how long writes wait for the target's IO thread if the primary could take them instead.
const briefStop = 2 * time.Second

// disconnectTarget stops the target's IO thread ahead of the promotion if that needs a name lookup. A promotion that is stuck in
// one costs the target's server lock and cannot be undone, so the primary would have to stay read-only.
func (w *switchoverPlanner) disconnectTarget() []Step {
	if !logsInAtStop(&w.to) || !mayLookUp(w.link) {
		return nil
	}
	d, to, channel := dialect.Of(w.to), w.to.Name, w.link.Name
	after := to + " is about to receive nothing more"
	stop := statement{sql: []string{d.StopReceiving(channel)}, async: true}
	first, repeated := stop, stop
	first.undo, repeated.tookEffect = []string{d.StartReceiving(channel)}, ioStopped(channel)
	again, limit := stopIONudge(to, asyncLimit, "", repeated), briefStop
	if !w.canTurnBack() {
		again.awaitsLookup, limit = true, asyncLimit
	}
	stopped := wait{what: "its IO thread has stopped", until: w.targetDisconnected(), nudges: []nudge{again}, alreadySent: true}
	return []Step{
		newStep(disconnectName, to, asyncLimit, after, targetStop{first}).asOptional(),
		newStep("wait for IO thread to stop", to, limit, to+" receives nothing more", stopped),
	}
}

// targetStop is the kind of the first step. The wait makes up for a lost statement, but must not take a refused one for a lookup.
type targetStop struct{ statement }

func (t targetStop) send(x *execution) result {
	return t.request(x, func(x *execution, a Answer) result {
		if a.Code != 0 {
			return fail(a.Err)
		}
		return t.answered(x, a)
	})
}

// wantsRollback reports whether the primary should rather keep its role than hand it to a doubtful target.
func (w *switchoverPlanner) wantsRollback() bool {
	return !w.r.Force && !w.stopping() && w.from.Writable()
}

// canTurnBack reports whether a rollback is wanted, and would let the primary commit while the target is disconnected.
func (w *switchoverPlanner) canTurnBack() bool {
	if !w.wantsRollback() {
		return false
	}
	isTarget := func(i int) bool { return w.c.Servers[i].Name == w.to.Name }
	others := slices.DeleteFunc(topology.Acknowledgers(w.c.Servers, w.c.Graph, w.c.Primary), isTarget)
	return !w.from.SemiSync.Blocks() || len(others) >= w.from.SemiSync.Acknowledgements()
}

// targetDisconnected holds when the target's IO thread has stopped, and the target still has everything.
func (w *switchoverPlanner) targetDisconnected() condition {
	to, link := w.to.Name, *w.link
	stopped := func(c Cluster, _ time.Duration) (bool, string) {
		target, _ := c.server(to)
		return ioStopped(link.Name)(target), to + " is probably waiting for a name server to resolve " + link.Host
	}
	return all(stillCaughtUp(to, w.from.Name), stopped)
}
