package backend

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	mysqldialect "github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// earlierProbes is what a prober knows of the probes that its server has not answered. A query that waits for a mutex
// outlives its connection and cannot be killed, so every further probe would use up one more connection.
type earlierProbes struct {
	// ruledOut is true from an answered probe to the next one that times out.
	ruledOut bool
	// own are the sessions that have timed out.
	own []uint64
	// listHangs is true if information_schema.PROCESSLIST has timed out too. It needs a temporary table. The value lasts
	// until those sessions have ended.
	listHangs bool
}

// avoidsList reports whether the probes use SHOW PROCESSLIST instead, so that a primary whose temporary files hang can still
// fail its write probe, and be replaced. A replica in that state is better left down.
func (p *prober) avoidsList() bool {
	last, _ := p.snapshot()
	return p.earlier.listHangs && len(last.Replication) == 0
}

// forgetEnded takes in a process list that has at least the sessions that have timed out.
func (e *earlierProbes) forgetEnded(threads []processlist.Thread) {
	e.own = slices.DeleteFunc(e.own, func(id uint64) bool {
		return !slices.ContainsFunc(threads, func(t processlist.Thread) bool { return t.ID == id && t.Executing() })
	})
	e.listHangs = e.listHangs && len(e.own) > 0
}

// readsList reports whether a statement, of which the process list shows only the beginning, is a query of that list.
func readsList(statement string) bool {
	isCutShort := statement != "" && strings.HasPrefix(processlist.Columns, statement)
	return isCutShort || strings.Contains(statement, "information_schema.PROCESSLIST")
}

// hungProbeError is the result of a probe that was not sent. It counts as the timeout that the probe would have had.
type hungProbeError struct {
	probe processlist.Thread
	// replication are the states of the replication threads that are not idle.
	replication []string
}

func (e *hungProbeError) Error() string {
	if len(e.replication) > 0 {
		return "its status query hangs while replication is in the state " + strings.Join(e.replication, ", ")
	}
	return fmt.Sprintf("its status query hangs in the state %q, on connection %d", e.probe.Doing(), e.probe.ID)
}

func (*hungProbeError) Unwrap() error { return context.DeadlineExceeded }

const hungProbeRemedy = "check for a full or stalled disk, especially that of the relay log, and for a client whose lock blocks " +
	"STOP REPLICA (SHOW PROCESSLIST, and the error log); if there is neither, kill the server (kill -9) and start it again"

// idleState matches the states of the server's own threads that have nothing to do.
var idleState = regexp.MustCompile(`^$|has read all relay log|^Waiting for (work|an event from|(master|source) to send event)|^InnoDB `)

// note takes in the result of a probe on a session.
func (e *earlierProbes) note(session uint64, err error) {
	_, withheld := errors.AsType[*hungProbeError](err)
	switch {
	case (err == nil || isUnparsed(err)) && e.listHangs:
		e.ruledOut = true
	case err == nil, isUnparsed(err):
		*e = earlierProbes{ruledOut: true}
	case !withheld && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)):
		e.ruledOut, e.own = false, append(e.own, session)
	}
}

// awaitEarlierProbe precedes the first probe of a session. It waits while a probe of any monitor hangs.
func (p *prober) awaitEarlierProbe(ctx context.Context) error {
	if p.earlier.ruledOut {
		return nil
	}
	hung, err := p.searchHungProbe(ctx)
	for hung != nil {
		// A short stall must not cost a whole timeout, and a long one must not cost many queries. Monitors that probe within the same
		// timeout can still each leave one query.
		select {
		case <-ctx.Done():
			return hung
		case <-time.After(max(p.f.cfg.Timing.Timeout/20, hung.probe.Time/20)):
		}
		before := hung
		if hung, err = p.searchHungProbe(ctx); ctx.Err() != nil {
			return before
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		p.earlier.listHangs = true
	}
	return err
}

func (p *prober) searchHungProbe(ctx context.Context) (*hungProbeError, error) {
	e := &p.earlier
	e.own = slices.DeleteFunc(e.own, func(id uint64) bool { _, sameRun := p.former[id]; return !sameRun })
	table, err := p.activeThreads(ctx)
	if err != nil && Code(err) == 0 { // the probe reports what the server refuses
		return nil, err
	}
	threads := processlist.Threads(table)
	e.forgetEnded(threads)
	avoidsList := p.avoidsList()
	return findHungProbe(p.sess.flavor, threads, func(t processlist.Thread) bool {
		status := strings.HasPrefix(t.Statement, p.sess.dialect.ReplicationStatement()) && p.f.trusts(p.srv.User, t.User)
		repeated := slices.Contains(e.own, t.ID) && (!avoidsList || !readsList(t.Statement))
		return repeated || status && t.Time >= max(p.f.cfg.Timing.Timeout, time.Second)
	}), nil
}

// activeThreads lists at least the possible probes and the server's own threads.
func (p *prober) activeThreads(ctx context.Context) (sqlrows.Table, error) {
	if p.earlier.listHangs {
		return p.processes(ctx, processlist.Show)
	}
	query := processlist.Columns + " WHERE " + mysqldialect.Replicates + " OR INFO LIKE 'SHOW % STATUS%'"
	for _, id := range p.earlier.own {
		query += fmt.Sprintf(" OR ID=%d", id)
	}
	return p.processes(ctx, query)
}

// findHungProbe returns nil unless a probe waits for the server. One that is sending its answer waits for its own network.
func findHungProbe(f topology.Flavor, threads []processlist.Thread, isProbe func(processlist.Thread) bool) *hungProbeError {
	const mostStates = 4
	i := slices.IndexFunc(threads, func(t processlist.Thread) bool {
		return t.Executing() && isProbe(t) && t.State != "Writing to net" && t.State != "Sending to client"
	})
	if i < 0 {
		return nil
	}
	hung := &hungProbeError{probe: threads[i]}
	for _, t := range threads {
		state := fmt.Sprintf("%q", t.Doing())
		busy := t.Replicates(f) && !idleState.MatchString(t.State)
		if busy && !slices.Contains(hung.replication, state) && len(hung.replication) < mostStates {
			hung.replication = append(hung.replication, state)
		}
	}
	return hung
}
