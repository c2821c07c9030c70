package watch

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/seam"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/advertise"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/follower"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// advertise decides which primary the view names and moves the primary lock there. It returns the snapshot that
// the rest of the tick uses.
func (w *Watcher) advertise(
	ctx context.Context, fleet *executor.Fleet, elected *snapshot.Snapshot, probed []locks.Row,
) (*snapshot.Snapshot, advertise.Offer) {
	in := advertise.Input{Snapshot: elected, Probed: probed, Moving: w.Runner.Moving(), TrustEvidence: w.Env.Policy.TrustEvidence}
	in.Promoting = in.Moving && w.Runner.Current().Promoting()
	if w.Store.Persistent() { // otherwise other monitors may have moved it since
		in.Recorded, in.RecordedAt = w.Store.State().Primary, w.Store.State().PrimaryAt
		in.Replaced, in.Successor = w.Store.State().Replaced, w.Store.State().Intent.To
		in.FailedOver, in.Alone = w.Store.State().FailedOver(), w.Store.State().Alone
		in.Unread, in.Handoff = w.Store.Unknown(elected), advertise.Handoff(w.Store.State().Handoff)
		intent := &w.Store.State().Intent
		in.ReplacesFailed = intent.Kind == string(operation.Failover) && intent.From == in.Recorded
		if intent.Stage == reconcile.Promoted {
			in.Predecessor = intent.From
		}
	}
	in.StoppedByHand, in.Passive = w.stoppedByHand(elected.Servers), w.Config.Passive
	w.Store.Standby.Observe(elected)
	in.Standby = w.Store.Standby.Get().Server != ""
	before, s := w.Publisher.Primary(), *elected
	o := w.Publisher.Decide(in)
	if len(o.Unpublish) > 0 || o.Publish != "" {
		o = movePrimaryLock(ctx, w.Env, fleet, o, before.Advertised)
		s.Rows = snapshot.WithoutDuplicates(s.Servers, fleet.Rows())
	}
	if w.Publisher.Confirm(o, &s); o.Name != "" {
		w.Store.Standby.Forget()
	}
	if s.Primary = w.Publisher.Primary(); before.Current != "" && s.Primary.Current != "" && before.Current != s.Primary.Current {
		w.Store.Primary.MarkReplaced(before.Current, s.Primary.Current)
		w.Builder.movedAt = s.Now
	}
	return &s, o
}

// pledge decides whether the next probes tell new followers that the primary is not about to be replaced.
func (w *Watcher) pledge(fleet seam.Fleet, s *snapshot.Snapshot) {
	sight := follower.Sight{Timing: s.Timing, Servers: s.Servers, Rows: s.Rows, Graph: s.Graph}
	fleet.Pledge(follower.PledgeUntil(&sight, s.Index(w.Publisher.Primary().Advertised), s.Election.Role, w.Runner.Current() != nil))
}

// movePrimaryLock releases before it takes, so that at most one server is published. If either step fails,
// only a server that was already advertised stays in the offer.
func movePrimaryLock(ctx context.Context, e *env.Env, fleet seam.Fleet, o advertise.Offer, advertised string) advertise.Offer {
	withdraw := func(why string) {
		if o.Name != advertised {
			o.Name, o.Reason, o.Again = "", o.Reason+"; "+why, advertise.RetryDelay
		}
	}
	for _, out := range fleet.Do(ctx, actions(backend.ReleasePrimaryLock, o.Unpublish...)) {
		if out.Result != backend.Done {
			o.Publish = ""
			withdraw("the lock on another server could not be released")
			e.Log.Warn().Str("event", "release_failed").Str("server", out.Action.Server).AnErr("error", out.Err).
				Msg("the primary lock could not be released; nothing is published")
		}
	}
	if o.Publish != "" && fleet.Do(ctx, actions(backend.TakePrimaryLock, o.Publish))[0].Result != backend.Done {
		withdraw("its primary lock could not be taken")
	}
	return o
}

// actions returns the same lock action for each of some servers.
func actions(kind backend.ActionKind, servers ...string) []backend.Action {
	out := make([]backend.Action, len(servers))
	for i, name := range servers {
		out[i] = backend.Action{Server: name, Kind: kind}
	}
	return out
}
