package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Limits of the steps of a rebuild.
const (
	// noteLimit is how long is waited until what is about to be done is noted.
	noteLimit = 30 * time.Second
	// copyPace is how often a copy is looked at; it says itself when it needs something.
	copyPace = time.Second
)

// copyJob runs the step of a rebuild that copies the data.
type copyJob struct {
	journal *journal
	target  string
	// forced gives up what only the target has.
	forced bool
	// diverged is Plan.diverged.
	diverged bool
	order    operation.CopyOrder
	running  operation.Copy
	// allowed is set once the copy may delete the target's data.
	allowed  bool
	ended    bool
	position gtid.Position
	// readyAt is the instant after which the probes for the last comparison must be sent.
	readyAt time.Duration
	// unpersistedAt is since when the phase could not be written to the servers.
	unpersistedAt time.Duration
	// needed is why the cluster has needed the target since neededAt.
	needed   need
	neededAt time.Duration
	// over is set once the target needs nothing more of the rebuild.
	over bool
	// restart starts the IO threads that were stopped.
	restart string
	// lost is set if the majority was lost before the data was deleted.
	lost error
}

// damaged reports whether the target's data may be gone or incomplete.
func (k *copyJob) damaged() bool {
	return !k.over && (k.allowed || (k.order.Phase != operation.Copying && k.order.Phase != operation.Over))
}

// state says what became of the target's data.
func (k *copyJob) state() string {
	switch {
	case k.over:
		return fmt.Sprintf("%s has complete data and its position: lockstepctl rejoin %s", k.target, k.target)
	case k.damaged():
		return fmt.Sprintf("%s may have incomplete data: it is not used until lockstepctl rebuild %s has finished", k.target, k.target)
	}
	return "the data of " + k.target + " is unchanged"
}

// advance goes on with the step, which began at an instant.
func (k *copyJob) advance(ctx context.Context, c Cluster, s Servers, st Step, d copyData, began time.Duration) (done bool, err error) {
	cp, able := s.(Copier)
	switch {
	case !able:
		return false, errors.New("this monitor cannot copy data")
	case k.ended:
		return k.persist(ctx, cp, s, st, operation.Copied)
	case k.running == nil:
		k.order = d.order
		k.order.Operation = k.journal.record.ID
		if ok, err := k.persist(ctx, cp, s, st, k.order.Phase); !ok {
			return false, err
		}
		running, err := cp.Begin(k.order)
		if err != nil {
			return false, err
		}
		k.running = running
	}
	p := k.running.Progress()
	k.journal.record.Progress = &p
	if p.Warning != "" && !slices.Contains(k.journal.record.Warnings, p.Warning) {
		k.journal.warn(p.Warning)
	}
	switch {
	case p.Ended && p.Err != nil:
		k.allowed = k.allowed && !p.Untouched
		return false, p.Err
	case p.Ended && !k.allowed:
		return false, errors.New("it exited without asking for permission to replace the data")
	case p.Ended:
		k.ended, k.position, k.running = true, p.Position, nil
	case s.Now()-began > st.limit():
		return false, fmt.Errorf("it took longer than %v", st.limit())
	case !k.allowed:
		n := replaceable(c, k.target, d.stake)
		if n.why != "" && (p.Asks || n.urgent) {
			return false, k.yield(s, st, n)
		}
		if k.needed != (need{}) {
			k.needed = need{}
			k.journal.detail(st, "")
		}
		if p.Asks {
			return false, k.allow(ctx, c, s, st, cp)
		}
	}
	return false, nil
}

// yield waits while the cluster needs the target, and then gives the rebuild up.
func (k *copyJob) yield(s Servers, st Step, n need) error {
	if k.readyAt = 0; n != k.needed {
		k.needed, k.neededAt = n, s.Now()
	}
	if s.Now()-k.neededAt >= n.patience {
		return errors.New(n.why)
	}
	k.journal.detail(st, n.why)
	return nil
}

// allow lets the copy replace the data once nobody needs it any more.
func (k *copyJob) allow(ctx context.Context, c Cluster, s Servers, st Step, cp Copier) error {
	if ok, err := k.detach(ctx, c, s, st); !ok {
		k.readyAt = 0
		return err
	}
	k.readyAt = cmp.Or(k.readyAt, s.Now())
	if ok, err := k.compare(c); !ok {
		return err
	}
	if ok, err := k.persist(ctx, cp, s, st, operation.Replacing); !ok {
		k.readyAt = s.Now() // the comparison must not age while this is retried
		return err
	}
	if k.lost = s.Verify(ctx); k.lost != nil {
		return k.lost
	}
	k.allowed = true
	k.journal.detail(st, "")
	cp.Allow(k.running)
	return nil
}

// detach stops the target from receiving, and reports whether replication no longer depends on it.
func (k *copyJob) detach(ctx context.Context, c Cluster, s Servers, st Step) (bool, error) {
	if stop, restart := stopReceiving(c, k.target); stop != "" {
		k.declareStop(ctx, c, s)
		// What it acknowledges from now on would be deleted with it.
		if k.lost = s.Verify(ctx); k.lost != nil {
			return false, k.lost
		}
		k.restart = restart
		if a := k.send(ctx, s, Call{SQL: stop, Aside: true}); a.Known && a.Err != nil {
			k.journal.detail(st, "its IO thread could not be stopped: "+a.Err.Error())
		}
		return false, nil
	}
	target, _ := c.server(k.target)
	givenUp := (k.forced && !target.Up()) || (k.diverged && divergedFromPrimary(c, k.target))
	if lacking := onlyReceivedBy(c, k.target); lacking != "" && !givenUp {
		k.journal.detail(st, lacking)
		return false, nil
	}
	if !target.Up() && k.send(ctx, s, Call{SQL: "SELECT 1", Reads: true}).Err == nil {
		k.journal.detail(st, st.Server+" answers again: its new transactions must be checked first")
		return false, nil
	}
	return true, nil
}

// declareStop lets any monitor start the target's replication again if this one dies before the deletion.
func (k *copyJob) declareStop(ctx context.Context, c Cluster, s Servers) {
	i := c.Index(k.target)
	if store, keeps := s.(keeper); keeps && !k.damaged() {
		link := c.linkFrom(i, c.Primary)
		store.IntendStop(ctx, statetable.StopKey(k.target, link != nil && c.receiveOnly(i, link)))
	}
}

// compare repeats the plan's check for errant transactions, since a copy can take hours. A forced rebuild also
// waits for new probes: an automatic one is supervised with them.
func (k *copyJob) compare(c Cluster) (bool, error) {
	target, _ := c.server(k.target)
	primary := c.Servers[c.Primary]
	if primary.SentAt < k.readyAt || (target.Up() && target.SentAt < k.readyAt) {
		return false, nil
	}
	if own := onlyThere(target, primary); own != "" && !k.forced && !k.damaged() {
		if filtered := c.Facts().FilteredRows(c.Index(k.target)); filtered != "" {
			own += ", and " + filtered
		}
		return false, fmt.Errorf("%s now has transactions that %s never had, %s: save those that you need, then repeat the "+
			"rebuild with --force", target.Name, primary.Name, own)
	}
	return true, nil
}

func (k *copyJob) send(ctx context.Context, s Servers, call Call) Answer {
	call.Server, call.Limit, call.Patience = k.target, asyncLimit, asyncPatience
	return s.Execute(ctx, []Call{call})[0]
}

// persist writes a phase to the servers, and gives up after noteLimit.
func (k *copyJob) persist(ctx context.Context, cp Copier, s Servers, st Step, phase operation.Phase) (bool, error) {
	missing := cp.Note(ctx, k.order, phase, k.position)
	if missing == "" {
		k.unpersistedAt = 0
		return true, nil
	}
	if k.unpersistedAt == 0 {
		k.unpersistedAt = s.Now()
	}
	k.journal.detail(st, missing)
	if s.Now()-k.unpersistedAt > noteLimit {
		return false, errors.New("the rebuild could not be recorded in the state table: " + missing)
	}
	return false, nil
}

// resume lets a target whose data stays receive again, unless its source is no longer the primary, or is down and
// may be in the middle of a failover: it would acknowledge that server's writes.
func (k *copyJob) resume(ctx context.Context, c Cluster, s Servers) {
	if k.restart == "" || k.damaged() || c.Primary < 0 || !c.Servers[c.Primary].Up() || c.linkFrom(c.Index(k.target), c.Primary) == nil {
		return
	}
	err := s.Verify(ctx)
	if err == nil {
		err = k.send(ctx, s, Call{SQL: k.restart, Aside: true}).Err
	}
	if err != nil {
		k.journal.warn(fmt.Sprintf("%s may not replicate (%s): %v", k.target, k.restart, err))
	}
	k.restart = ""
}

// stop ends the copy. A monitor that may still act also records that the data is intact, if it is.
func (k *copyJob) stop(s Servers, mayAct bool) {
	if k.running != nil {
		k.running.Stop(mayAct)
		k.running = nil
	}
	if cp, able := s.(Copier); able && mayAct && !k.damaged() {
		cp.NoteOver(k.target)
	}
}
