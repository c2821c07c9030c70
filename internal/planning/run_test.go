package planning

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	toReadOnly = "SET GLOBAL read_only=1"
	toWritable = "SET GLOBAL read_only=0"
	promoted   = "s2: STOP SLAVE ''; SET GLOBAL read_only=0; RESET SLAVE '' ALL"
	backToS1   = "s2: SET GLOBAL read_only=1; STOP SLAVE ''; CHANGE MASTER 10.0.0.1; START SLAVE ''"
)

func event(name, status string) mariadb.Event {
	return mariadb.Event{Schema: "db", Name: name, Status: status}
}

// switchover is one of s1 to s2 with an event, a privileged connection and a
// second replica.
func switchover(t testing.TB) (*fake, *Run) {
	f := newFake(t, server(1), replica(2, 1), replica(3, 1))
	f.events["s1"] = []mariadb.Event{event("a", "ENABLED"), event("b", "DISABLED")}
	f.events["s2"] = []mariadb.Event{event("a", "SLAVESIDE_DISABLED"), event("b", "SLAVESIDE_DISABLED")}
	f.sessions["s1"] = []uint64{7}
	return f, f.start(policy(), Request{Kind: operation.Switchover})
}

// hungPrimary is a failover of a primary that is silent, with semi-sync replicas.
func hungPrimary(t testing.TB, r Request) (*fake, *Run) {
	f := newFake(t, server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges))
	return f, f.start(policy(func(p *operation.Policy) { p.LeaveEvents = true }), r)
}

func TestSwitchoverRuns(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.drive(run, run.Turned)
	require.Equal(t, []string{
		"s1: pools?", "verify", "s1: events?", "verify", "s1: event a DISABLE ON SLAVE",
		"verify", "s1: " + toReadOnly,
		"s1: privileged?", "verify", "s1: KILL SOFT CONNECTION 7", "s1: privileged?",
		"verify", "s1: block commits", "s1: privileged?", "s1: logging?", "verify", promoted,
	}, f.log, "nothing is done before the new primary is published")
	require.False(t, run.Ended())
	require.False(t, run.Cancel(), "too late")
	n := len(f.log)
	f.drive(run, nil)
	require.Equal(t, []string{
		"verify", "s3: STOP SLAVE ''; CHANGE MASTER 10.0.0.2; START SLAVE ''", "verify", "s1: blocked?", "s1: gone?", "s1: BACKUP STAGE END",
		"verify", "s1: STOP SLAVE ''; CHANGE MASTER 10.0.0.2; START SLAVE ''", "verify", "s2: events?", "verify", "s2: event a ENABLE",
	}, f.log[n:])
	f.requireVerified()
	rec := run.Record
	require.Equal(t, operation.Done, rec.Outcome)
	require.Equal(t, []string{"s1: ended app@10.1.1.1:5000, connection 7"}, rec.Warnings)
	require.Equal(t, topology.Yes, f.server("s1").ReadOnly)
	require.Equal(t, "SLAVESIDE_DISABLED", f.events["s2"][1].Status, "it was not enabled on the old primary")
	require.False(t, run.Cancel())
}

func TestRecordKeepsTimes(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.drive(run, nil)
	rec := run.Record
	require.Equal(t, "op-1", rec.ID)
	require.Equal(t, "s1", rec.From)
	require.Equal(t, "s2", rec.To)
	require.NotEmpty(t, rec.Reason)
	require.Len(t, rec.Steps, len(run.Plan.Steps)+8)
	last := rec.StartedAt
	for i, st := range rec.Steps {
		require.Equal(t, operation.Done, st.Outcome, st.Name)
		require.False(t, st.StartedAt.Before(last), st.Name)
		last = st.StartedAt
		if i < len(run.Plan.Steps) {
			require.Equal(t, run.Plan.Steps[i].Name, st.Name)
			require.Equal(t, run.Plan.Steps[i].Statement, st.Statement)
			require.False(t, rec.TurnedAt.Before(st.StartedAt.Add(time.Duration(st.TookMS*1e6))))
		}
		require.True(t, st.TookMS > 0 || strings.HasPrefix(st.Statement, "wait: "), st.Name)
	}
	require.Equal(t, "db.a", rec.Steps[0].Detail)
	require.False(t, rec.EndedAt.Before(*rec.TurnedAt))
}

func TestFailoverRuns(t *testing.T) {
	t.Parallel()
	f, run := hungPrimary(t, Request{Kind: operation.Failover, Automatic: true, NotBefore: start + 1500*time.Millisecond})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Empty(t, run.Record.Warnings)
	f.requireVerified()
	sent := f.sent(0)
	require.Len(t, sent, 4)
	require.Contains(t, sent[0], "s3: "+mariadb.HurryStop)
	require.Contains(t, sent[1], "s2: "+mariadb.HurryStop)
	require.Len(t, f.batches[0], 2, "in one round trip")
	require.Contains(t, sent[2], "CHANGE MASTER 10.0.0.2")
	require.Contains(t, sent[3], "s2: STOP SLAVE ''; SET GLOBAL rpl_semi_sync_master_timeout=5184000000;")
	require.False(t, run.Record.TurnedAt.Before(f.Wall().Add(start+1500*time.Millisecond-f.at)), "not before it was allowed")
	require.Equal(t, topology.No, f.server("s2").ReadOnly)
}

// TestVerificationFails: whichever verification it is that fails, nothing is sent
// after it and nothing is taken back.
func TestVerificationFails(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func() (*fake, *Run){
		"switchover": func() (*fake, *Run) { return switchover(t) },
		"failover":   func() (*fake, *Run) { return hungPrimary(t, Request{Kind: operation.Failover}) },
		"reset": func() (*fake, *Run) {
			f := newFake(t, server(1), replica(2, 1))
			return f, f.start(policy(), Request{Kind: operation.ResetReplication})
		},
	} {
		f, run := begin()
		f.drive(run, nil)
		total := f.verifies
		require.Equal(t, operation.Done, run.Record.Outcome)
		require.GreaterOrEqual(t, total, 3)
		for n := 1; n <= total; n++ {
			f, run := begin()
			f.refuse = n
			f.drive(run, nil)
			require.Equal(t, operation.Abandoned, run.Record.Outcome, "%s %d", name, n)
			require.Equal(t, n, f.verifies)
			require.Equal(t, "verify", f.log[len(f.log)-1], "%s %d", name, n)
			require.Contains(t, run.Record.Detail, "aborted")
			require.Contains(t, run.Record.Detail, "the majority is gone")
			blocked := slices.Index(f.log, "s1: block commits") > slices.Index(f.log, "s1: BACKUP STAGE END")
			require.Equal(t, blocked, run.Blocking() == "s1", "%s %d: %v", name, n, f.log)
			if blocked {
				f.refuse = f.verifies + 1 // the majority is still gone
				_, err := run.LetGo(t.Context(), f)
				require.NoError(t, err)
				require.Equal(t, "s1: BACKUP STAGE END", f.log[len(f.log)-1])
				require.Empty(t, run.Blocking())
			}
		}
	}
}

// TestCommitsGoOnWhereAPromotionCannotBeUndone: the former primary is not made writable, but
// it is not left with commits that wait for ever either; they are ended, since the other
// server may be the primary.
func TestCommitsGoOnWhereAPromotionCannotBeUndone(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.committing = []uint64{9}
	f.rule(rule{server: "s2", sql: "RESET SLAVE", answer: Answer{Err: errTest}})
	f.rule(rule{server: "s2", sql: "CHANGE MASTER", answer: Answer{Known: true, Err: errTest}})
	f.drive(run, nil)
	require.Equal(t, operation.Failed, run.Record.Outcome)
	require.True(t, run.Left())
	require.Equal(t, topology.Yes, f.server("s1").ReadOnly)
	require.Equal(t, "s1", run.Blocking())
	ended, err := run.LetGo(t.Context(), f)
	require.NoError(t, err)
	require.Equal(t, []string{"s1: ended app@10.1.1.1:5000, connection 9"}, ended)
	require.Equal(t, []string{"s1: KILL SOFT CONNECTION 9", "s1: gone?", "s1: BACKUP STAGE END"}, f.log[len(f.log)-3:])
	require.Empty(t, run.Blocking())
}

// TestStatementErrorIsUndone takes back what was done, the last first.
func TestStatementErrorIsUndone(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s2", sql: "RESET SLAVE", answer: Answer{Known: true, Err: errTest, Code: 1200}})
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "step promote on s2 did not take effect: no luck; undone: promote on s2, block commits on s1, set read-only on s1, disable events on s1")
	i := slices.Index(f.log, promoted)
	require.Equal(t, []string{"verify", backToS1, "verify", "s1: BACKUP STAGE END", "verify", "s1: " + toWritable, "verify", "verify", "s1: event a ENABLE"}, f.log[i+1:])
	f.requireVerified()
	require.False(t, run.Turned())
	require.Nil(t, run.Record.TurnedAt)
	require.Equal(t, "ENABLED", f.events["s1"][0].Status)
	require.Equal(t, "DISABLED", f.events["s1"][1].Status)
}

func TestErrorWithoutUndo(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, down), replica(2, 1, threads("Connecting", "No")))
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.rule(rule{sql: "SQL_THREAD", answer: Answer{Known: true, Err: errTest}})
	f.drive(run, nil)
	require.Equal(t, operation.Failed, run.Record.Outcome)
	require.Equal(t, "step start SQL thread on s2: no luck; no server was changed", run.Record.Detail)
	require.Equal(t, operation.Failed, run.Record.Steps[0].Outcome)
	require.Len(t, f.log, 2)
}

// TestLostAnswers: what is seen afterwards decides, and nothing is sent twice.
func TestLostAnswers(t *testing.T) {
	t.Parallel()
	lostAnswer := Answer{Err: errors.New("broken pipe")}
	for name, x := range map[string]struct {
		server, sql string
		effect      bool
		outcome     string
		detail      string
	}{
		"read-only, done": {"s1", toReadOnly, true, operation.Done, ""},
		"read-only, not done": {"s1", toReadOnly, false, operation.Undone,
			"step set read-only on s1 did not take effect: broken pipe; undone: set read-only on s1, disable events on s1"},
		"promoted": {"s2", "RESET SLAVE", true, operation.Done, ""},
		"not promoted": {"s2", "RESET SLAVE", false, operation.Undone,
			"step promote on s2 did not take effect: broken pipe; undone: promote on s2, block commits on s1, set read-only on s1, " +
				"disable events on s1"},
		"repointed":               {"s3", "CHANGE MASTER", true, operation.Done, ""},
		"not repointed, once":     {"s3", "CHANGE MASTER", false, operation.Done, ""},
		"list of events":          {"s1", "information_schema.EVENTS", false, operation.Done, ""},
		"list of the connections": {"s1", "PROCESSLIST", false, operation.Done, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, run := switchover(t)
			f.rule(rule{server: x.server, sql: x.sql, effect: x.effect, times: 1, answer: lostAnswer})
			f.drive(run, nil)
			require.Equal(t, x.outcome, run.Record.Outcome, run.Record.Detail)
			require.Equal(t, x.detail, run.Record.Detail)
			f.requireVerified()
			if x.effect {
				n := 0
				for _, l := range f.log {
					if strings.HasPrefix(l, x.server+": ") && strings.Contains(l, x.sql) {
						n++
					}
				}
				require.Equal(t, 1, n, "not repeated: %v", f.log)
			}
			if x.outcome == operation.Undone {
				require.Equal(t, topology.No, f.server("s1").ReadOnly)
				require.Equal(t, topology.Yes, f.server("s2").ReadOnly)
			}
		})
	}
}

// TestLostAnswerIsSaid: the record says that the answer was lost.
func TestLostAnswerIsSaid(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s2", sql: "RESET SLAVE", effect: true, times: 1, answer: Answer{Err: errors.New("broken pipe")}})
	f.drive(run, nil)
	i := slices.IndexFunc(run.Record.Steps, func(s operation.StepRecord) bool { return s.Name == "promote" })
	require.Equal(t, operation.Done, run.Record.Steps[i].Outcome)
	require.Equal(t, "the server has executed it, although the monitor got no confirmation (broken pipe)", run.Record.Steps[i].Detail)
}

// TestServerIsSilentAfterwards: a lost answer of a server that does not answer
// any more fails the step when its time is over.
func TestServerIsSilentAfterwards(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s2", sql: "RESET SLAVE", times: 1, answer: Answer{Err: errTest}, before: func() { f.server("s2").Evidence = topology.TimedOut }})
	f.drive(run, nil)
	require.Contains(t, run.Record.Detail, "step promote on s2 took longer than 3s: its answer was lost and the server has not answered since")
	require.Contains(t, run.Record.Detail, `undoing "promote" on s2 failed: server s2 does not answer`)
	require.Contains(t, run.Record.Detail, "replicate from s1 again")
	require.Equal(t, operation.Failed, run.Record.Outcome)
}

// TestTargetStartsAgain: a target that is writable by its my.cnf, and replicates, was not promoted.
func TestTargetStartsAgain(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s2", sql: "RESET SLAVE", times: 1, answer: Answer{Err: errTest}, before: func() { f.server("s2").ReadOnly = topology.No }})
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome, run.Record.Detail)
	require.Equal(t, topology.No, f.server("s1").ReadOnly)
}

// TestLingeringConnection: while a former connection of the monitor still holds
// locks, what was sent on it may yet be carried out.
func TestLingeringConnection(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s2", sql: "RESET SLAVE", times: 1, answer: Answer{Err: errTest}})
	f.drive(run, func() bool { return run.main.attempt.unsure })
	sent := f.at
	for f.at < sent+2*second {
		c := f.look()
		c.Lingering = map[string]uint64{"s2": formerConnection}
		f.at += run.Advance(context.Background(), c, f)
		require.False(t, run.Ended())
	}
	f.statement(f.server("s2"), "STOP SLAVE ''")
	f.statement(f.server("s2"), toWritable)
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
}

// TestPromotionThatIsCarriedOutLate: a server goes on with what it was sent though nobody waits for
// it any more. The connection is ended before the former primary takes writes again.
func TestPromotionThatIsCarriedOutLate(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.rule(rule{server: "s2", sql: "RESET SLAVE", times: 1, answer: Answer{Err: errTest}})
	n := f.lingers(run, "s2")
	require.Equal(t, operation.Undone, run.Record.Outcome)
	sent := f.sent(n)
	require.Equal(t, "s2: KILL SOFT CONNECTION 9", sent[0])
	require.Contains(t, sent, "s1: "+toWritable)

	f = newFake(t, server(1), replica(2, 1), replica(3, 1))
	run = f.start(policy(), Request{Kind: operation.ResetReplication})
	f.rule(rule{server: "s1", sql: toWritable, times: 1, answer: Answer{Err: errTest}})
	n = f.lingers(run, "s1")
	require.Equal(t, "s1: KILL SOFT CONNECTION 9", f.sent(n)[0])

	for _, restarted := range []bool{false, true} { // a server that was has given the number to somebody else
		f, run = switchover(t)
		f.rule(rule{server: "s2", sql: "RESET SLAVE", times: 1, answer: Answer{Err: errTest, Connection: formerConnection}})
		for !run.Ended() {
			c := f.look()
			c.NoLocks = true
			if restarted && run.main.attempt.unsure {
				c.Servers[c.Index("s2")].StartedAt = run.main.sent
			}
			f.at += run.Advance(context.Background(), c, f)
		}
		require.Equal(t, operation.Undone, run.Record.Outcome)
		require.Equal(t, !restarted, slices.Contains(f.log, "s2: KILL SOFT CONNECTION 9"))
	}

	// What the server has refused does not go on.
	f, run = switchover(t)
	f.rule(rule{server: "s2", sql: "RESET SLAVE", times: 1, answer: Answer{Known: true, Code: 1193, Err: errTest, Connection: formerConnection}})
	f.drive(run, func() bool { return run.main.attempt.unsure })
	asked := f.at
	for !run.Ended() {
		c := f.look()
		c.NoLocks = true
		f.at += run.Advance(context.Background(), c, f)
	}
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Less(t, f.at-asked, second)
	require.NotContains(t, f.log, "s2: KILL SOFT CONNECTION 9")
}

// TestPromotionHasALease: what follows a STOP SLAVE that took long is refused.
func TestPromotionHasALease(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1), replica(2, 1))
	for lease, want := range map[time.Duration]string{
		0:      "STOP SLAVE '';" + toWritable + ";RESET SLAVE '' ALL",
		second: "STOP SLAVE '';" + locks.FreshStatement(second) + ";" + toWritable + ";RESET SLAVE '' ALL",
	} {
		c := f.look()
		c.Lease = lease
		st := newPlanner(c, policy()).promotion(c.Servers[1], c.Servers[0].SemiSync, "").step("s2")
		require.Equal(t, want, sqlOf(st))
		require.NotContains(t, st.Statement, "lockstep_at", "people read what it does")
	}
}

// TestPromotionIsSeenBesideAFeed: where the answer is lost, what the server shows counts.
func TestPromotionIsSeenBesideAFeed(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1, external("feed")), server(3, external("feed")))
	st := newPlanner(c, policy()).promotion(c.Servers[1], c.Servers[0].SemiSync, "").step("s2")
	require.False(t, statementOf(st).tookEffect(c.Servers[1]))
	require.True(t, statementOf(st).tookEffect(c.Servers[2]))
}

// lingers drives a run to the end where the answer to the promotion is lost and the server ends the
// connection, and frees its lock, a second after it was told to. It returns how much had been sent.
func (f *fake) lingers(run *Run, server string) int {
	f.drive(run, func() bool { return run.main.attempt.unsure && run.Plan.Steps[run.main.next].milestone == promotes })
	n := len(f.log)
	held := &rule{server: server, sql: "read_only=", answer: Answer{Known: true, Err: ErrNotSent}}
	f.rules = append(f.rules, held)
	killed := time.Duration(0)
	for !run.Ended() {
		c := f.look()
		if killed == 0 && run.main.attempt.killed {
			killed = f.at
		}
		if killed == 0 || f.at < killed+second {
			c.Lingering = map[string]uint64{server: formerConnection}
		} else {
			held.times = -1
		}
		f.at += run.Advance(context.Background(), c, f)
	}
	return n
}

func TestCommitsThatDoNotEnd(t *testing.T) {
	t.Parallel()
	commit := func(ms string) []string {
		return []string{"8", "app", "h", "Waiting for semi-sync ACK from slave", ms, "COMMIT"}
	}
	update := []string{"9", "app", "h", "Updating", "1500", "UPDATE t SET v=1"}
	for want, running := range map[string][][]string{
		"commits wait for a semi-sync acknowledgement, and are not killed: that would commit them on this server only": {commit("5000"), update},
		"a write has been running on s1 for 2s, by app@h, connection 9: wait, or KILL 9":                               {commit("990"), update},
		"a statement or a table lock, the longest of app@10.1.1.1:5000, connection 7: wait, or KILL 7":                 {commit("990")},
	} {
		f, run := switchover(t)
		f.events = nil
		f.rule(rule{server: "s1", sql: toReadOnly, answer: Answer{Known: true, Err: errTest, Code: 1969}, before: func() {
			f.at, f.running = f.at+time.Second, running
		}})
		f.drive(run, nil)
		require.Equal(t, operation.Undone, run.Record.Outcome)
		require.Contains(t, run.Record.Detail, "commits did not end in time ("+want+"): no luck; undone")
		asked := []string{"s1: running?"}
		if len(running) == 1 {
			asked = append(asked, "s1: clients?")
		}
		require.Equal(t, slices.Concat([]string{"s1: pools?", "verify", "s1: events?", "verify", "s1: " + toReadOnly}, asked,
			[]string{"verify", "s1: " + toWritable, "verify"}), f.log)
	}
}

// TestRestartedPrimaryIsNotOpenedAgain: the primary has crashed in the middle of a switchover and
// lost what the target has, or may have.
func TestRestartedPrimaryIsNotOpenedAgain(t *testing.T) {
	t.Parallel()
	for detail, crash := range map[string]func(f *fake, s *topology.Server){
		"would reuse GTIDs that other servers have": func(_ *fake, s *topology.Server) { s.Evidence = topology.Outdated },
		"it has restarted since":                    func(f *fake, s *topology.Server) { s.StartedAt = f.Now() },
	} {
		f, run := switchover(t)
		f.frozen = true
		f.server("s1").BinlogPos = position("0-1-107")
		f.drive(run, func() bool { return isWait(run.Plan.Steps[run.main.next]) })
		crash(f, f.server("s1"))
		f.drive(run, nil)
		require.NotContains(t, f.log, "s1: "+toWritable)
		require.True(t, run.Left())
		require.Contains(t, run.Record.Detail, detail)
	}
}

func TestWaitPastItsLimit(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	f.frozen = true
	f.server("s1").BinlogPos = position("0-1-107")
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "step catch up on s2 took longer than 10s: s2 has applied 0-1-100 of 0-1-107; undone: block commits on s1, set read-only on s1, disable events on s1")
	took := run.Record.EndedAt.Sub(run.Record.StartedAt)
	require.InDelta(t, 10*second, took, float64(500*time.Millisecond))
	require.Equal(t, topology.No, f.server("s1").ReadOnly)
}

// TestPrivilegedWriter: a position that moves under read_only is never taken for
// one at which all writes have ended.
func TestPrivilegedWriter(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	seq := uint64(100)
	for !run.Ended() {
		seq++
		s1 := f.server("s1")
		s1.BinlogPos, s1.BinlogState = position("0-1-"+strconv.FormatUint(seq, 10)), state("0-1-"+strconv.FormatUint(seq, 10))
		f.at += run.Advance(context.Background(), f.look(), f)
	}
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "a privileged account may be writing to it")
	require.NotContains(t, f.log, promoted)
}

func TestSoftStepsLeaveWarnings(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1, probedAs(topology.WriteFailed)), replica(2, 1))
	f.sessions["s1"] = []uint64{8}
	f.rule(rule{server: "s1", sql: toReadOnly, answer: Answer{Known: true, Err: errTest}})
	f.rule(rule{server: "s1", sql: "KILL", answer: Answer{Known: true, Err: errTest}, times: 1})
	f.rule(rule{server: "s2", sql: "information_schema.EVENTS", answer: Answer{Known: true, Err: errTest}})
	run := f.start(policy(), Request{Kind: operation.Failover})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome)
	require.Equal(t, []string{"set read-only on s1: no luck", "s1: app@10.1.1.1:5000, connection 8: no luck",
		"s1: ended app@10.1.1.1:5000, connection 8", "enable events on s2: no luck"}, run.Record.Warnings)
	require.Equal(t, operation.Warned, run.Record.Steps[0].Outcome)
	require.Equal(t, "no luck", run.Record.Steps[0].Detail)
}

// TestRecordsKeepSecrets: neither what was done nor what was taken back shows the password.
func TestRecordsKeepSecrets(t *testing.T) {
	t.Parallel()
	for _, broken := range []bool{false, true} {
		f, run := switchover(t)
		if broken {
			f.rule(rule{server: "s2", sql: "RESET SLAVE", answer: Answer{Known: true, Err: errTest}})
			f.rule(rule{server: "s2", sql: "CHANGE MASTER", answer: Answer{Known: true, Err: errTest}})
		}
		f.drive(run, nil)
		require.Equal(t, map[bool]string{false: operation.Done, true: operation.Failed}[broken], run.Record.Outcome)
		record, err := json.Marshal(run.Record)
		require.NoError(t, err)
		requireNoSecret(t, string(record))
		require.True(t, slices.ContainsFunc(f.batches, func(b []Call) bool { return strings.Contains(b[0].SQL, secret) }), "it was sent")
	}
}

// TestStatementThatWasNotSent is tried again until its limit: the server lock could
// not be verified in time.
func TestStatementThatWasNotSent(t *testing.T) {
	t.Parallel()
	unsent := Answer{Known: true, Err: fmt.Errorf("no lock (%w)", ErrNotSent)}
	f, run := switchover(t)
	f.rule(rule{server: "s1", sql: "read_only=1", answer: unsent, times: 3})
	f.drive(run, nil)
	require.Equal(t, operation.Done, run.Record.Outcome, "%+v", run.Record)

	f, run = switchover(t)
	f.rule(rule{server: "s2", sql: "read_only=0", answer: unsent})
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "step promote on s2 took longer than 3s: no lock (not sent)")
	require.Equal(t, topology.No, f.server("s1").ReadOnly)
}

// TestOwnConnectionDoesNotLinger: a step that took longer than it is waited for, on the connection that
// holds the lock, has been carried out once that connection answers something else.
func TestOwnConnectionDoesNotLinger(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1))
	sent := c.Servers[1].SentAt - second
	r := &Run{repoints: repoints{unanswered: []unanswered{{server: "s2", connection: 7, sent: sent}}}}
	require.True(t, r.Lingers(c.Now))
	other := func(string) uint64 { return 8 }
	own := func(string) uint64 { return 7 }
	require.Len(t, r.Lingering(c, other), 1)
	require.Empty(t, r.Lingering(c, own))
	r.repoints.unanswered[0].sent = c.Servers[1].SentAt + second
	require.Len(t, r.Lingering(c, own), 1, "it has not answered since")
	c.Now = sent + 2*StopTakes
	require.Empty(t, r.Lingering(c, other))
	require.False(t, r.Lingers(c.Now))
}

func TestLateAnswerLeavesNothingToKill(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1))
	r, succeeded := &Run{}, make(chan struct{})
	r.repoints.note("s2", false, Answer{Connection: 7, Succeeded: succeeded}, c.Servers[1].SentAt-second)
	other := func(string) uint64 { return 8 }
	require.Len(t, r.Lingering(c, other), 1)
	close(succeeded)
	require.Empty(t, r.Lingering(c, other))
}

func TestLingeringStepStartsOnlyItsOwnStop(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1, threads("Yes", "No")))
	r := &Run{repoints: repoints{unanswered: []unanswered{{server: "s2", connection: 7, sent: c.Servers[1].SentAt - second}}}}
	other := func(string) uint64 { return 8 }
	require.NotContains(t, r.Lingering(c, other)[0].SQL, "START")
	c.Stopped = []string{"s2"}
	require.Contains(t, r.Lingering(c, other)[0].SQL, "START")
}

// A plan that was decoded from JSON has the texts of its steps, and nothing to execute.
func TestStepWithoutAnActionFails(t *testing.T) {
	t.Parallel()
	f := newFake(t, server(1), replica(2, 1))
	plan := Plan{Kind: operation.Switchover, From: "s1", To: "s2", Steps: []Step{{Step: operation.Step{Name: "promote", Server: "s2"}}}}
	run := Start("op-1", plan, policy(), Request{}, f)
	f.drive(run, nil)
	require.Equal(t, operation.Failed, run.Record.Outcome)
	require.Empty(t, f.log)
}
