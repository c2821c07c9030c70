package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// drainTime is how long open transactions may take. Maintenance ends the connections that remain.
	drainTime = 30 * time.Second
	// noticeIntervals is how long a Go router may take to notice a drain. No view counts its connections.
	noticeIntervals = 2
	// checkIntervals is the time that the monitor's background checks get after a restart or a switchover.
	checkIntervals = 10
)

// takeOut drains a server and puts it into maintenance. When it returns, the cluster can do without the server.
func (r *Run) takeOut(ctx context.Context, name string) (monitor.ServerView, error) {
	needed := func(v view) string {
		if v.Primary.Name == name {
			return name + " is the primary"
		}
		return cmp.Or(v.keptStopped(v.server(name)), v.othersBroken(name), v.indispensable(name))
	}
	v, err := r.await(ctx, r.brief(), needed)
	if err != nil {
		return monitor.ServerView{}, err
	}
	if err := r.confirmHold(ctx); err != nil {
		return monitor.ServerView{}, err
	}
	if p := r.progress; p.Current != name {
		if p.Current != "" && !p.WasDrained { // an earlier run has drained it, and it has become the primary since
			if _, err := r.release(ctx, monitor.ActDrain, topology.LabelDrained); err != nil {
				return monitor.ServerView{}, err
			}
		}
		p.Current, p.WasDrained = name, has(v.server(name), topology.LabelDrained)
	}
	for {
		if err := r.withdraw(ctx, name, v); err != nil {
			return monitor.ServerView{}, err
		}
		// Draining takes time, in which another server may have failed, and an outage may have ended the maintenance.
		var awaited string
		v, err = r.await(ctx, r.brief(), func(v view) string {
			why := needed(v)
			if awaited = ""; why == "" && has(v.server(name), topology.LabelMaintenance) {
				awaited = v.awaitedBy(name)
			}
			return cmp.Or(why, awaited)
		})
		if err != nil && awaited != "" && ctx.Err() == nil && answers(v.server(name)) && !errors.As(err, new(*RefusedError)) {
			err = r.stayInService(ctx, err)
		}
		if s := v.server(name); err != nil || has(s, topology.LabelMaintenance) {
			return s, err
		}
	}
}

// withdraw drains the current server, and then puts it into maintenance. Meanwhile the monitor learns which replicas
// acknowledge the commits of a new primary.
func (r *Run) withdraw(ctx context.Context, name string, v view) error {
	if err := r.journal.save(r.progress); err != nil {
		return err
	}
	r.Report(name + ": draining, then maintenance")
	if !r.progress.WasDrained {
		if err := r.set(ctx, monitor.ActDrain, "on"); err != nil {
			return err
		}
	}
	deadline := time.Now().Add(drainTime)
	if _, err := r.awaitAfter(ctx, noticeIntervals*v.interval(), max(drainTime, v.checkTime())+r.brief(), func(v view) string {
		if s := v.server(name); !s.Drained() && time.Now().Before(deadline) {
			return fmt.Sprintf("%s is not drained yet (%d connections)", name, s.Connections)
		}
		return v.unchecked(name, time.Since(r.changedAt))
	}); err != nil {
		return err
	}
	if err := r.set(ctx, monitor.ActMaintenance, "on"); err != nil {
		return err
	}
	return r.confirmHold(ctx)
}

// relieve lets the monitor use the current server during an outage: in maintenance it can neither be promoted nor
// acknowledge the commits of a new primary. The server stays drained. A command that fails is repeated after the next tick.
func (r *Run) relieve(ctx context.Context, v view) {
	onlyThisDaemon := v.Outage != nil && v.Outage.Unconfirmed && v.Primary != nil
	if !r.hold.wanted || v.Outage == nil || onlyThisDaemon || v.Tick == r.relievedIn {
		return
	}
	r.relievedIn = v.Tick
	switch s := v.server(r.progress.Current); {
	case !answers(s):
	case has(s, topology.LabelMaintenance):
		if r.Cluster.Command(ctx, monitor.Command{Action: monitor.ActMaintenance, Server: s.Name, Value: "off"}) == nil {
			r.Report(s.Name + ": maintenance ended, because the cluster takes no writes")
		}
	case v.Primary != nil && v.broken(s) != "" && v.keptStopped(s) == "":
		_ = r.commandRejoin(ctx, s.Name) // the wait reports the outage
	}
}

// bringBack ends the maintenance once the server has restarted, so that the monitor can repair it, and the drain once
// it has caught up.
func (r *Run) bringBack(ctx context.Context) error {
	p := r.progress
	name := p.Current
	r.Report(name + ": waiting until it has caught up")
	v, err := r.awaitRestart(ctx)
	if err != nil {
		return err
	}
	if err := r.checkStartup(ctx, v); err != nil {
		return err
	}
	if _, err := r.release(ctx, monitor.ActMaintenance, topology.LabelMaintenance); err != nil {
		return err
	}
	if err := r.rejoin(ctx, name); err != nil {
		return err
	}
	if v, err = r.awaitCaughtUp(ctx, name); err != nil {
		return err
	}
	if !p.WasDrained {
		if _, err := r.release(ctx, monitor.ActDrain, topology.LabelDrained); err != nil {
			return err
		}
	}
	p.Done, p.Current, p.Ran = append(p.Done, name), "", false
	r.Report(fmt.Sprintf("%s: done, version %s (%d of %d)", name, v.server(name).Version, len(p.Done), len(p.Done)+len(v.remaining(p))))
	return r.journal.save(p)
}

// awaitCaughtUp looks again an interval after the server has caught up, because replication that has just started may yet fail.
// It also waits for the monitor's background checks, on which readiness and the choice of a successor rest.
func (r *Run) awaitCaughtUp(ctx context.Context, name string) (view, error) {
	behind := func(v view) string { return v.behind(v.server(name)) }
	v, err := r.await(ctx, r.Patience, behind)
	if err != nil {
		return v, err
	}
	r.changedAt = time.Now()
	return r.awaitAfter(ctx, v.interval(), max(r.Patience, v.checkTime()), func(v view) string {
		return cmp.Or(behind(v), v.unchecked("", time.Since(r.changedAt)))
	})
}

// rejoin starts the replication of a server, unless it runs or auto_rejoin is quicker.
func (r *Run) rejoin(ctx context.Context, name string) error {
	_, err := r.await(ctx, r.brief(), func(v view) string {
		if s := v.server(name); v.keptStopped(s) != "" || !v.stopped(s) && !v.detached(s) {
			return ""
		}
		if err := r.commandRejoin(ctx, name); err != nil {
			return err.Error()
		}
		return ""
	})
	return err
}

func (r *Run) commandRejoin(ctx context.Context, name string) error {
	if err := r.Cluster.Command(ctx, monitor.Command{Action: monitor.ActRejoin, Server: name, DryRun: true}); err != nil {
		return err
	}
	return r.Cluster.Command(ctx, monitor.Command{Action: monitor.ActRejoin, Server: name})
}

// release returns a setting to the configuration. If that turns it on, the server had been cleared by hand.
func (r *Run) release(ctx context.Context, setting monitor.Action, label string) (view, error) {
	if err := r.set(ctx, setting, ""); err != nil {
		return view{}, err
	}
	v, err := r.look(ctx)
	if err == nil && has(v.server(r.progress.Current), label) {
		err = r.set(ctx, setting, "off")
	}
	return v, err
}

func (r *Run) set(ctx context.Context, setting monitor.Action, value string) error {
	return r.insist(ctx, monitor.Command{Action: setting, Server: r.progress.Current, Value: value})
}
