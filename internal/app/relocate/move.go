package relocate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	pollInterval = 100 * time.Millisecond
	// idlePolls is how often in a row the appliers must be idle before the rest of a relay log counts as a partial transaction.
	idlePolls = 10
	// cleanupLimit outlasts the minute for which STOP REPLICA can wait for the rest of a transaction.
	cleanupLimit = 90 * time.Second
)

// Request is one move. The context of Move limits its waits.
type Request struct {
	Replica, Below string
	// DryRun makes only the checks that need no stopped replica.
	DryRun bool
	// Say reports progress.
	Say func(string)
}

// Result is the JSON form of the command.
type Result struct {
	Replica string `json:"replica"`
	Below   string `json:"below"`
	DryRun  bool   `json:"dry_run"`
	// Already is true if the replica replicated from that server before.
	Already bool `json:"already"`
	// Position is where the replica has continued in the log of its new source.
	Position topology.LogPosition `json:"position,omitzero"`
}

type move struct {
	Request
	cluster         Cluster
	found           sight
	replica, target *session
}

// Move makes a replica replicate from another server. A refusal is marked with cmderr.ErrRefused. After any error before the
// change of source, the threads of the replica are as they were.
func (c Cluster) Move(ctx context.Context, r Request) (result Result, err error) {
	result = Result{Replica: r.Replica, Below: r.Below, DryRun: r.DryRun}
	for _, name := range []string{r.Replica, r.Below} {
		if c.index(name) < 0 {
			return result, cmderr.Refusef("there is no server %q. This command shows the names: lockstepctl list servers", name)
		}
	}
	m := &move{Request: r, cluster: c, found: c.look(ctx, c.index(r.Replica), c.index(r.Below))}
	if result.Already = m.found.attached(); result.Already {
		return result, nil
	}
	if err := m.found.check(); err != nil || r.DryRun {
		return result, err
	}
	if m.replica, err = lock(ctx, c.Servers[m.found.replica], m.found.servers[m.found.replica]); err != nil {
		return result, err
	}
	defer m.replica.Close()
	if m.target, err = lock(ctx, c.Servers[m.found.target], m.found.servers[m.found.target]); err != nil {
		return result, err
	}
	defer m.target.Close()
	before, err := m.replica.channel(ctx) // another move may have ended since the look
	if err != nil {
		return result, err
	}
	ready, err := m.prepare(ctx, before)
	// From here on an interruption would leave the replica stopped.
	finishing, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupLimit)
	defer cancel()
	if err == nil {
		err = m.repoint(finishing, ready)
	}
	if err != nil {
		return result, m.restore(ctx, before, err)
	}
	result.Position = ready.at
	return result, m.start(finishing, ready)
}

// drained is a replica that has applied its relay log, and the position at which it can continue.
type drained struct {
	link   topology.Replication
	logEnd string
	at     topology.LogPosition
}

func received(link topology.Replication) topology.LogPosition {
	return topology.LogPosition{File: link.ReadFile, Offset: link.ReadPos}
}

// prepare does all that can take long. It leaves the SQL thread running, because stopping that thread is harder to undo.
func (m *move) prepare(ctx context.Context, before topology.Replication) (d drained, err error) {
	m.Say(m.Replica + " stops receiving, and applies its relay log")
	statements := []string{m.replica.dialect.StopReceiving(before.Name)}
	if before.SQL == "No" && before.Applied != received(before) {
		statements = append(statements, m.replica.dialect.StartApplying(before.Name))
	}
	// An interrupted STOP could take effect after restore has looked.
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupLimit)
	defer cancel()
	if err := m.replica.Exec(stopping, statements...); err != nil {
		return d, err
	}
	if d.link, err = m.drain(ctx); err != nil {
		return d, fmt.Errorf("while %s applied its relay log: %w", m.Replica, err)
	}
	if err := m.checkTemporaryTables(ctx); err != nil {
		return d, err
	}
	if d.logEnd, err = m.replica.logEnd(ctx); err != nil {
		return d, err
	}
	if d.at, err = m.locate(ctx); err != nil {
		return d, err
	}
	return d, m.cluster.look(ctx, m.found.replica, m.found.target).checkAgain(m.found)
}

// checkTemporaryTables refuses a replica that has applied statements which its own log may leave out.
func (m *move) checkTemporaryTables(ctx context.Context) error {
	t, err := m.replica.Query(ctx, "SHOW GLOBAL STATUS LIKE '%open_temp_tables'")
	if err == nil && t.Row(0).String("Value") != "0" {
		return cmderr.Refusef("%s has open temporary tables of its source's sessions, so its log does not show where it is. "+
			"Repeat the command when those sessions have ended, or restore %[1]s from a backup.", m.Replica)
	}
	return err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// drain waits until the replica has applied every whole transaction of its relay log.
func (m *move) drain(ctx context.Context) (topology.Replication, error) {
	var previous topology.LogPosition
	for polls, idleFor := 1, 0; ; polls++ {
		link, err := m.replica.channel(ctx)
		switch {
		case err != nil:
			return link, err
		case link.IO != "No":
			return link, m.disturbed()
		case link.Applied == received(link):
			return link, nil
		case link.SQL == "No":
			return link, cmderr.Refusef("its SQL thread has stopped (error %d). Remove the cause, and start that thread.", link.SQLErrno)
		}
		idle, err := m.replica.Column(ctx, processlist.ApplierIdle(m.replica.dialect.Version))
		if err != nil {
			return link, err
		}
		if idleFor++; !slices.Contains(idle, "1") || link.Applied != previous {
			idleFor, previous = 0, link.Applied
		}
		if idleFor == idlePolls {
			return link, m.checkPart(ctx)
		}
		if polls%50 == 0 {
			m.Say(fmt.Sprintf("%s has applied up to %s:%d of %s:%d", m.Replica,
				link.Applied.File, link.Applied.Offset, link.ReadFile, link.ReadPos))
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return link, err
		}
	}
}

// checkPart refuses a partial transaction that cannot be rolled back: the new source would send its rows again.
func (m *move) checkPart(ctx context.Context) error {
	count, err := m.replica.Column(ctx, irreversible)
	if err == nil && !slices.Contains(count, "0") {
		return cmderr.Refusef("the relay log ends in a partial transaction that may have changed a table outside InnoDB, "+
			"so its rows could be applied twice. Repeat the command if the source runs. Otherwise restore %s from a backup.", m.Replica)
	}
	return err
}

func (m *move) disturbed() error {
	return cmderr.Refusef("something else has started the replication of %s or written to it, so the position is not certain. "+
		"Repeat the command.", m.Replica)
}

// locate matches the logs, and waits for a target that is behind.
func (m *move) locate(ctx context.Context) (at topology.LogPosition, err error) {
	mine, err := m.replica.depth(ctx)
	theirs, err2 := m.target.depth(ctx)
	own, err3 := m.replica.binlog(ctx, m.found.servers[m.found.replica].ServerID, m.Say)
	if err := cmp.Or(err, err2, err3); err != nil {
		return at, err
	}
	depth := max(mine, theirs)
	run, err := lastRun(own, depth)
	if err != nil {
		return at, err
	}
	m.Say(fmt.Sprintf("searching the binary log of %s for the last %d transactions of %s", m.Below, len(run), m.Replica))
	var previous fit
	var behind error
	for more := true; ; {
		log, err := m.target.binlog(ctx, 0, m.Say)
		var found fit
		if err == nil {
			found, err = match(own, log, run, depth)
		}
		switch {
		case err == nil && (!found.tentative || found == previous):
			return found.at, nil
		case errors.Is(err, errBehind):
			if behind == nil {
				m.Say("waiting until " + m.Below + " has them")
			}
			if behind = cmderr.Refusef("%v", err); !more {
				return at, behind
			}
		case err != nil && ctx.Err() == nil:
			return at, err
		}
		previous = found
		if more, err = m.awaitTarget(ctx); err != nil {
			return at, cmp.Or(behind, err)
		}
	}
}

// awaitTarget waits until the target has applied what it has received by now, and reports whether it can receive more.
func (m *move) awaitTarget(ctx context.Context) (more bool, err error) {
	goal, err := m.target.channel(ctx)
	link, idleFor := goal, 0
	for err == nil && link.SQL == "Yes" && precedes(link.Applied, received(goal)) && idleFor < idlePolls {
		var idle bool
		if idle, err = m.target.idle(ctx); err == nil && sleep(ctx, pollInterval) == nil {
			link, err = m.target.channel(ctx)
		}
		if idleFor++; !idle || link.IO == "Yes" {
			idleFor = 0
		}
	}
	return link.Running(), cmp.Or(err, sleep(ctx, pollInterval))
}

// precedes compares two positions in one log. The number in the name of a file can gain a digit.
func precedes(a, b topology.LogPosition) bool {
	return cmp.Or(cmp.Compare(len(a.File), len(b.File)), cmp.Compare(a.File, b.File), cmp.Compare(a.Offset, b.Offset)) < 0
}

// repoint stops the SQL thread, and changes the source if the replica is still where the match has found it.
func (m *move) repoint(ctx context.Context, d drained) error {
	t := m.found.servers[m.found.target]
	change, err := changeSource(m.replica.dialect.Version, d.link, cmp.Or(t.PrivateAddress, t.Address), d.at)
	if err == nil {
		err = m.unchanged(ctx, d)
	}
	if err != nil {
		return err
	}
	if d.link.SQL == "Yes" && d.link.Applied != received(d.link) {
		_ = m.replica.Exec(ctx, m.replica.dialect.EndApplying()...) // if this fails, STOP only takes longer
	}
	if err := m.replica.Exec(ctx, m.replica.dialect.StopApplying(d.link.Name)); err != nil {
		return err
	}
	d.link.SQL = "No" // beside a running SQL thread, the change would keep the relay log
	if err := m.unchanged(ctx, d); err != nil {
		return err
	}
	return m.replica.Exec(ctx, change)
}

func (m *move) unchanged(ctx context.Context, d drained) error {
	link, err := m.replica.channel(ctx)
	end, err2 := m.replica.logEnd(ctx)
	_, err3 := m.target.logEnd(ctx) // the target has not restarted, and still holds the lock
	if err := cmp.Or(err, err2, err3); err != nil {
		return err
	}
	started := link.IO != "No" || link.SQL != "No" && d.link.SQL == "No"
	if started || link.Address() != d.link.Address() || received(link) != received(d.link) || end != d.logEnd {
		return m.disturbed()
	}
	return nil
}

// start looks twice, because a source can end the connection just after the login.
func (m *move) start(ctx context.Context, d drained) error {
	err := m.replica.Exec(ctx, m.replica.dialect.StartReplica(d.link.Name))
	for good := 0; err == nil && good < 2; {
		var link topology.Replication
		if err = sleep(ctx, pollInterval); err == nil {
			link, err = m.replica.channel(ctx)
		}
		switch {
		case err != nil:
		case link.Running():
			good++
		case link.IOErrno != 0:
			err = fmt.Errorf("IO thread error %d (%s)", link.IOErrno, link.IOError)
		case link.SQL == "No" || link.IO == "No":
			err = fmt.Errorf("a thread has stopped (SQL error %d)", link.SQLErrno)
		}
	}
	if err != nil {
		return fmt.Errorf("%s now points to %s at the right position, but does not replicate: %w. Remove the cause, and repeat the command",
			m.Replica, m.Below, err)
	}
	return nil
}

// restore returns each thread to its earlier state. It has a session of its own, because an interruption ends the others.
func (m *move) restore(ctx context.Context, before topology.Replication, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupLimit)
	defer cancel()
	d := m.replica.dialect
	var statements []string
	if before.IO != "No" {
		statements = append(statements, d.StartReceiving(before.Name))
	}
	if before.SQL == "No" {
		statements = append(statements, d.StopApplying(before.Name))
	} else {
		statements = append(statements, d.StartApplying(before.Name))
	}
	conn, err := inspect.Open(ctx, inspect.LoginOf(m.replica.login))
	if err == nil {
		defer conn.Close()
		err = conn.Exec(ctx, statements...)
	}
	if err != nil {
		return fmt.Errorf("the threads of %s may be stopped (%w), after this failure: %s", m.Replica, err, cause.Error())
	}
	return cause
}
