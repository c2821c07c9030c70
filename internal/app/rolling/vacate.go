package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Vacating moves the primary off one server that is about to stop. The server's host waits meanwhile, so Run gives up as
// soon as waiting cannot help.
//
// The alternative is a shutdown and a failover, so the monitor ends whatever those would end. It kills a write that outlasts the
// wait for open transactions, and waits up to 25 s for the rollback while other clients write; work that begins later gets 1 to 3 s.
// If something else blocks read_only, it kills the connections that have been idle or in one statement for a second, but none
// that it sees committing. It cancels another switchover that has waited beyond switchover_timeout for a lagging replica.
type Vacating struct {
	Server string
	// Limit bounds Run. Switchovers begin only in its first half, so that the last one has time to end.
	Limit time.Duration
	View  func(context.Context) (monitor.View, error)
	// Switchover returns when the operation has ended, or its limit has passed. It marks an operation that has failed
	// with ErrFailed.
	Switchover func(ctx context.Context, limit time.Duration) error
	// Report gets a line for each obstacle that Run waits for.
	Report func(string)
}

// ErrFailed marks a switchover that has failed. The next may succeed, or choose another replica.
var ErrFailed = errors.New("the switchover has failed")

// errUnderWay marks an operation that must end before it is known whether the server is the primary.
var errUnderWay = errors.New("an operation is in progress")

// retryPause spares the servers the queries of a plan, and lets held clients write between two switchovers.
const retryPause = 500 * time.Millisecond

// Run returns why the server needs no switchover, or "" after a successful Switchover.
func (r Vacating) Run(ctx context.Context) (needless string, err error) {
	start, reported, failed := time.Now(), "", false
	for {
		needless, err = r.try(ctx, r.Limit-time.Since(start), failed)
		failed = failed || errors.Is(err, ErrFailed)
		if err == nil || !passes(err) && !r.awaitsRepair(ctx, err) || time.Since(start) >= r.Limit/2 {
			return needless, err
		}
		if why := obstacle(err); why != reported {
			r.Report("waiting: " + why)
			reported = why
		}
		select {
		case <-ctx.Done():
			return "", errInterrupted
		case <-time.After(retryPause):
		}
	}
}

// AwaitReplica waits, after a switchover, until the former primary may be stopped, or for a time.
func (r Vacating) AwaitReplica(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for reported := false; ctx.Err() == nil; reported = true {
		if v, err := r.View(ctx); err != nil || !startsReplication(&v, r.Server) {
			return
		}
		if !reported {
			r.Report("waiting: " + r.Server + " has not started to replicate yet")
		}
		select {
		case <-ctx.Done():
		case <-time.After(pollPause):
		}
	}
}

// Release repeats the switchover command for the replica of a pair until the primary monitor takes it. The monitor then lets the
// primary confirm commits alone. Without a third vote it can do so only while the replica still runs.
func (r Vacating) Release(ctx context.Context, limit time.Duration, send func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for reported := ""; ; {
		err := send(ctx)
		if err == nil || !passes(err) {
			return err
		}
		if why := obstacle(err); why != reported {
			r.Report("waiting: " + why)
			reported = why
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryPause):
		}
	}
}

// startsReplication reports whether a START REPLICA may be running on a MySQL server, or is about to. A shutdown then
// deadlocks the server. On a busy host, that statement outlasts the switchover, and the probes time out meanwhile.
func startsReplication(v *monitor.View, server string) bool {
	i := slices.IndexFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == server })
	if i < 0 || v.Servers[i].Flavor != topology.MySQL.String() {
		return false
	}
	s := v.Servers[i]
	refused := slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return f.Server == server && f.Code == "not_joined" })
	return s.Evidence == topology.TimedOut.String() ||
		s.Evidence == topology.Answered.String() && !has(s, topology.LabelReplica) && v.Operations.AutoRejoin && !refused
}

func (r Vacating) try(ctx context.Context, limit time.Duration, afterFailure bool) (needless string, err error) {
	v, err := r.View(ctx)
	if err != nil {
		return "", err
	}
	needless, err = needsNoSwitchover(&v, r.Server)
	if needless != "" && afterFailure && !hasFollowedPrimary(&v) {
		return "", cmderr.Mark(ErrFailed, "the switchover is unfinished: no replica receives from a primary; see lockstepctl explain")
	}
	if needless != "" || err != nil {
		return needless, err
	}
	err = r.Switchover(ctx, limit)
	if errors.Is(err, apiclient.ErrUnreached) || errors.Is(err, apiclient.ErrLost) { // the primary monitor's host may be stopping too
		err = cmderr.Mark(ErrFailed, err.Error())
	}
	return "", err
}

// hasFollowedPrimary reports whether a replica is connected to the primary. A switchover that was abandoned can leave neither.
func hasFollowedPrimary(v *monitor.View) bool {
	receives := func(r monitor.ReplicationView) bool { return r.IO == "Yes" }
	return v.Primary != nil && slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool {
		return s.Source == v.Primary.Name && slices.ContainsFunc(s.Replication, receives)
	})
}

// awaitsRepair reports whether a refusal may end with the monitor's repair of a replica, as after FLUSH PRIVILEGES on all MySQL servers.
// Without a candidate there would be no failover either, so the wait only postpones an outage.
func (r Vacating) awaitsRepair(ctx context.Context, refusal error) bool {
	p, answered := errors.AsType[*apiclient.Problem](refusal)
	if !answered || len(p.Refusals) == 0 || p.Refusals[0].Code != "no_candidate" {
		return false
	}
	v, err := r.View(ctx)
	replicaRuns := func(s monitor.ServerView) bool {
		return s.Source == r.Server && s.Evidence == topology.Answered.String()
	}
	return err == nil && v.Operations.AutoRejoin && slices.ContainsFunc(v.Servers, replicaRuns)
}

// needsNoSwitchover says why a server may stop as it is, or why it cannot be helped. With neither, a switchover is due.
// Any monitor's view answers for a replica, so that its host does not depend on the primary monitor.
func needsNoSwitchover(v *monitor.View, server string) (why string, err error) {
	i := slices.IndexFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == server })
	if i < 0 {
		return "", cmderr.Usagef("the cluster %s has no server %q: lockstepctl list servers shows the names", v.Cluster, server)
	}
	s, run, votes := v.Servers[i], v.Operations.Running, v.Monitor.Majority
	follows := s.Source != "" && s.ReadOnly != nil && *s.ReadOnly // the primary of a ring has a source too
	switch {
	case v.Operations.Paused != "":
		return "automatic operations are paused" + v.Operations.Pause.Suffix(), nil
	case has(s, topology.LabelMaintenance):
		return server + " is in maintenance", nil
	case changesRole(v, server):
		return "", cmderr.Mark(errUnderWay, fmt.Sprintf("the %s to %s is in progress", run.Kind, run.To))
	case v.Primary != nil && v.Primary.Name != server, v.Primary == nil && (follows || v.Standby != nil):
		return server + " is not the primary", nil
	case v.Operations.Failed: // fence_command may be what stops the server, and the failover waits for that
		return "", cmderr.Refusef("the primary has failed, so a failover replaces it instead of a switchover")
	case s.Evidence != topology.Answered.String() && s.Evidence != topology.TimedOut.String(): // a busy server may answer the next probe
		return "", cmderr.Refusef("%s does not answer, so it cannot be switched over: %s", server, s.Detail)
	case votes.Running < votes.Needed:
		return "", cmderr.Refusef("too few servers run for a switchover: they have %d of %d needed votes", votes.Running, votes.Needed)
	}
	return "", nil
}

// changesRole reports whether an operation is about to give or take a server's role as primary. A switchover that has announced
// nothing may wait long for its target, and gives way to the next request.
func changesRole(v *monitor.View, server string) bool {
	run := v.Operations.Running
	if run == nil {
		return false
	}
	undisturbed := v.Drain == nil && v.Primary != nil && v.Primary.Name == server
	return run.To == server || run.Kind == operation.Switchover && run.From == server && !undisturbed
}

// passes reports whether an attempt may succeed a little later.
func passes(err error) bool {
	p, answered := errors.AsType[*apiclient.Problem](err)
	if !answered {
		return errors.Is(err, ErrFailed) || errors.Is(err, errUnderWay)
	}
	if len(p.Refusals) > 0 {
		return !slices.ContainsFunc(p.Refusals, func(r operation.Refusal) bool { return !report.Is(r.Code, report.Retryable) })
	}
	return slices.Contains([]string{"busy", "not_primary_monitor", "stopped"}, p.Code)
}

func obstacle(err error) string {
	switch p, answered := errors.AsType[*apiclient.Problem](err); {
	case answered && len(p.Refusals) > 0:
		return p.Refusals[0].Text
	case answered:
		return p.Problem.Error
	}
	return err.Error()
}
