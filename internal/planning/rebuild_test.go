package planning

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/copymethod"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// facts are those of a cluster in which everything can be rebuilt.
func facts(changes ...func(*RebuildFacts)) RebuildFacts {
	f := RebuildFacts{History: History{Known: true}, LagLimit: 10 * second, Lag: map[string]time.Duration{"s2": 0, "s3": 0, "s4": 0},
		DataBytes: map[string]uint64{"s1": 3 << 40, "s2": 5 << 30, "s3": 300 << 20}, NoClone: map[string]string{}}
	for _, c := range changes {
		c(&f)
	}
	return f
}

// copied is a policy with a command that copies, cloned one for the clone plugin.
func copied(p *operation.Policy) { p.RebuildCommand = []string{"/usr/local/sbin/copy", "argument"} }

func cloned(p *operation.Policy) { p.RebuildUser, p.RebuildPassword = "backup", "pa"+secret+"ss" }

func looked(s *topology.Server) { s.SentAt, s.DoneAt = start-30*1e6, start-20*1e6 }

// own gives a server a transaction that the primary has not.
func own(s *topology.Server) {
	s.BinlogState, s.CurrentPos = state("0-1-100,0-3-101"), position("0-3-101")
}

func begun(phase operation.Phase) func(*RebuildFacts) {
	return func(f *RebuildFacts) {
		f.Begun = Begun{Donor: "s2", Phase: phase}
		if phase == operation.Copied {
			f.Begun.Position = position("0-1-90")
		}
	}
}

func rebuildRefusals() map[string]refused {
	target := replica(3, 1, looked)
	three := list(server(1), replica(2, 1), target)
	mysql := func(changes ...change) []topology.Server {
		all := list(server(1, executed(oneUUID, oneUUID+":1-9")), server(2, executed(twoUUID, oneUUID+":1-9"), readOnly, looked))
		for _, c := range changes {
			c(&all[1])
		}
		return all
	}
	versions := func(donor, target string) []topology.Server {
		servers := mysql(version(target))
		version(donor)(&servers[0])
		return servers
	}
	return map[string]refused{
		"clone across old patch levels": {kind: operation.Rebuild, code: "no_donor", servers: versions("8.0.36", "8.0.42"), to: "s2",
			policy: cloned, text: "it has version 8.0.36"},
		"clone before the plugin": {kind: operation.Rebuild, code: "no_clone_plugin", servers: versions("8.0.16", "8.0.16"), to: "s2",
			policy: cloned, text: "needs 8.0.17"},

		"rebuild without an account": {kind: operation.Rebuild, code: "no_replication_user", servers: three, to: "s3",
			policy: func(p *operation.Policy) { copied(p); p.ReplicationUser = "" }, text: "no replication account is configured"},
		"rebuild of nobody": {kind: operation.Rebuild, code: "no_such_server", servers: three, to: "s9",
			text: `there is no server "s9"`},
		"rebuild of the primary": {kind: operation.Rebuild, code: "is_primary", servers: three, to: "s1",
			text: "s1 is the primary"},
		"rebuild without a primary": {kind: operation.Rebuild, code: "no_primary", servers: three, primary: -1, to: "s3",
			text: "no primary that a rebuilt server"},
		"rebuild with a read-only primary": {kind: operation.Rebuild, code: "no_primary",
			servers: list(server(1, readOnly), replica(2, 1), target), to: "s3", text: "no primary that a rebuilt server"},
		"rebuild of one that is listed twice": {kind: operation.Rebuild, code: "same_server", servers: list(server(1), replica(2, 1),
			replica(3, 1, looked, func(s *topology.Server) { s.SameAs = "s2" })), to: "s3", text: "s3 is the same server as s2"},
		"rebuild that nobody would know of": {kind: operation.Rebuild, code: "state_not_kept", servers: three, to: "s3",
			facts: func(f *RebuildFacts) { f.Unkept = "state_schema is empty" }, text: "state_schema is empty"},
		"rebuild of one whose vote is needed": {kind: operation.Rebuild, code: "vote_needed", servers: three, to: "s3",
			facts: func(f *RebuildFacts) { f.NeedsVote = "without the vote of s3" }, text: "without the vote of s3"},
		"rebuild that was looked at last": {kind: operation.Rebuild, code: "too_early",
			servers: list(server(1), replica(2, 1), replica(3, 1)), to: "s3", text: "s1 has to be probed again after s3"},
		"rebuild in maintenance": {kind: operation.Rebuild, code: "maintenance", servers: list(server(1), replica(2, 1),
			replica(3, 1, looked, maintenance)), to: "s3", text: "s3 is in maintenance", forced: true, plan: true},
		"rebuild of a relay": {kind: operation.Rebuild, code: "has_replicas",
			servers: list(server(1), replica(2, 1), target, replica(4, 3)), to: "s3", text: "s4 replicates from s3"},
		"rebuild of one that is used": {kind: operation.Rebuild, code: "has_clients", servers: three, to: "s3",
			facts: func(f *RebuildFacts) { f.Clients = 2 }, text: "s3 has 2 client connections", forced: true, plan: true},
		"rebuild of one that may be used": {kind: operation.Rebuild, code: "has_clients", servers: three, to: "s3",
			facts: func(f *RebuildFacts) { f.Clients = -1 }, text: "the check for clients on s3 timed out", forced: true, plan: true},
		"clone of one that did not say": {kind: operation.Rebuild, code: "no_clone_plugin", servers: mysql(), to: "s2", policy: cloned,
			facts: func(f *RebuildFacts) {
				f.NoClone["s1"], f.Unasked = "it could not be queried", map[string]bool{"s1": true}
			}, text: "could not be queried"},
		"rebuild of one never seen": {kind: operation.Rebuild, code: "data_unknown",
			servers: list(server(1), replica(2, 1), server(3, down, func(s *topology.Server) { s.EverSeen = false })), to: "s3",
			text: "the transactions of s3 are not known", forced: true, plan: true},
		"rebuild of one that died as a primary": {kind: operation.Rebuild, code: "data_unknown",
			servers: list(server(1), replica(2, 1), server(3, down)), to: "s3",
			text: "s3 does not answer, and had no replication source when last seen", forced: true, plan: true},
		"rebuild of one with its own": {kind: operation.Rebuild, code: "only_there",
			servers: list(server(1), replica(2, 1), replica(3, 1, looked, own)), to: "s3",
			text: "s3 has transactions that s1 never had, up to 0-3-101 in each domain", forced: true, plan: true},
		"rebuild of one with its own, MySQL": {kind: operation.Rebuild, code: "only_there",
			servers: mysql(executed(twoUUID, oneUUID+":1-9,"+twoUUID+":1-3"), looked), to: "s2", policy: cloned, text: twoUUID + ":1-3",
			forced: true, plan: true},
		"rebuild of another flavour": {kind: operation.Rebuild, code: "other_flavor",
			servers: list(server(1, executed(oneUUID, oneUUID+":1-9")), server(2, looked)), to: "s2",
			text: "s2 is mariadb, and the primary s1 is mysql"},
		"dump onto one that is down": {kind: operation.Rebuild, code: "target_down", to: "s3", policy: cloned, text: "s3 does not answer",
			servers: list(server(1), replica(2, 1), replica(3, 1, looked, func(s *topology.Server) { s.Evidence = topology.Refused }))},

		"rebuild of one with filtered rows": {kind: operation.Rebuild, code: "filtered_rows", to: "s3", forced: true, plan: true,
			servers: list(server(1, own, ignoring("a")), replica(2, 1), target), text: "s3 may have the only copy"},
		"rebuild without a way": {kind: operation.Rebuild, code: "no_rebuild_method", servers: three, to: "s3",
			policy: func(*operation.Policy) {}, text: "no method is configured"},
		"rebuild without a way, MySQL": {kind: operation.Rebuild, code: "no_rebuild_method", servers: mysql(), to: "s2",
			policy: func(*operation.Policy) {}, text: "no method is configured"},
		"clone to one that is down": {kind: operation.Rebuild, code: "target_down", servers: mysql(down), to: "s2", policy: cloned,
			text: "s2 does not answer: connection refused"},
		"clone without the plugin": {kind: operation.Rebuild, code: "no_clone_plugin", servers: mysql(), to: "s2", policy: cloned,
			facts: func(f *RebuildFacts) { f.NoClone["s1"] = "it is not installed" }, text: "cannot be used on s1: it is not installed"},
		"rebuild from replicas that lag": {kind: operation.Rebuild, code: "donor_lags", servers: three, to: "s3",
			facts: func(f *RebuildFacts) { f.Lag["s2"] = 11 * second }, text: "s2: it is 11s behind"},
		"rebuild from a named one that lags": {kind: operation.Rebuild, code: "donor_lags", servers: three, to: "s3", from: "s2",
			facts: func(f *RebuildFacts) { delete(f.Lag, "s2") }, text: "its replication lag is not known", forced: true, plan: true},
		"rebuild of the only replica": {kind: operation.Rebuild, code: "unacknowledged", servers: list(server(1, strong), replica(2,
			1, looked, acknowledges, threads("No", "No"))), to: "s2", text: "no replica acknowledges commits on s1"},
		"rebuild of the last acknowledger": {kind: operation.Rebuild, code: "unacknowledged", servers: list(server(1, strong), replica(2,
			1, looked, acknowledges)), to: "s2", text: "s2 is needed to acknowledge", forced: true, plan: true},
		"rebuild beside a replica that does not acknowledge": {kind: operation.Rebuild, code: "unacknowledged",
			servers: list(server(1, strong),
				replica(2, 1, looked, acknowledges), replica(3, 1)), to: "s2", text: "s2 is needed to acknowledge", forced: true,
			plan: true},
		"rebuild from nobody": {kind: operation.Rebuild, code: "no_donor", servers: three, to: "s3", from: "s9",
			text: `"s9" cannot be copied to s3`},
		"rebuild from itself": {kind: operation.Rebuild, code: "no_donor", servers: three, to: "s3", from: "s3",
			text: `"s3" cannot be copied to s3`},
		"rebuild from one with its own": {kind: operation.Rebuild, code: "no_donor", servers: list(server(1), replica(2, 1,
			func(s *topology.Server) { s.BinlogState = state("0-1-100,0-2-101") }), target), to: "s3", from: "s2",
			text: "it has errant transactions that the primary never had: 0-2-101"},
		"rebuild from one that is stopped": {kind: operation.Rebuild, code: "no_donor", servers: list(server(1), replica(2, 1,
			threads("No", "Yes")), target), to: "s3", from: "s2", text: "its replication does not run"},
		"rebuild from a primary in a rescue mode": {kind: operation.Rebuild, code: "no_donor", servers: list(server(1,
			func(s *topology.Server) { s.Rescue.Level = 1 }), replica(2, 1, down), target), to: "s3",
			text: "s1: it is in a rescue mode (innodb_force_recovery=1)"},
		"rebuild without a donor": {kind: operation.Rebuild, code: "no_donor", servers: list(server(1,
			version("10.5.12-MariaDB")), replica(2, 1, down), target), to: "s3",
			text: "s2: connection refused; s1: it has version 10.5.12-MariaDB"},
	}
}

// TestRebuildPlans holds the plans as a person reads them.
func TestRebuildPlans(t *testing.T) {
	t.Parallel()
	target := replica(3, 1, looked)
	for name, x := range map[string]struct {
		servers []topology.Server
		policy  func(*operation.Policy)
		request Request
		facts   func(*RebuildFacts)
	}{
		// What the donor has beyond the primary it has received since that one answered.
		"rebuild_replica": {servers: list(server(1), replica(2, 1, applied("0-1-105")), target, replica(4, 1, down))},
		"rebuild_errant":  {servers: list(server(1), replica(2, 1), server(3, looked, own)), request: Request{Force: true}},
		"rebuild_primary_copied": {servers: list(server(1), replica(2, 1, maintenance), replica(3, 1, looked, down)),
			policy: func(p *operation.Policy) { copied(p); p.DemotionSQL = []string{"DO 1"}; p.LeaveEvents = true }},
		"rebuild_named": {servers: list(server(1), replica(2, 1), target), request: Request{From: "s1"}},
		"rebuild_site": {servers: list(server(1), replica(2, 1), target, replica(4, 1, func(s *topology.Server) { s.Site = "b" })),
			facts: func(f *RebuildFacts) { f.DataBytes = nil }},
		"rebuild_again":   {servers: list(server(1), replica(2, 1), target), facts: begun(operation.Replacing)},
		"rebuild_goes_on": {servers: list(server(1), replica(2, 1), server(3, looked, readOnly)), facts: begun(operation.Copied)},
		"rebuild_written": {servers: list(server(1), replica(2, 1), server(3, looked, readOnly, own)), facts: begun(operation.Copied)},
		"rebuild_purged": {servers: list(server(1), replica(2, 1), server(3, looked, readOnly)), facts: func(f *RebuildFacts) {
			begun(operation.Copied)(f)
			f.History.Oldest = position("0-1-95")
		}},
		"rebuild_clone": {servers: list(server(1, executed(oneUUID, oneUUID+":1-9")),
			replica(2, 1, executed(twoUUID, oneUUID+":1-9"), looked)), policy: cloned, request: Request{To: "s2"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if x.policy == nil {
				x.policy = copied
			}
			if name == "rebuild_site" {
				for i := range x.servers[2:] {
					x.servers[2+i].Site = "b"
				}
			}
			f := facts()
			if x.facts != nil {
				x.facts(&f)
			}
			if x.request.To == "" {
				x.request.To = "s3"
			}
			plan, err := PlanRebuild(cluster(x.servers...), policy(x.policy), x.request, f)
			require.NoError(t, err)
			data, err := json.Marshal(plan.Shown())
			require.NoError(t, err)
			requireNoSecret(t, plan.String(), string(data))
			golden(t, name, plan.String())
		})
	}
}

// copies is a fake that can copy.
type copies struct {
	*fake
	p       operation.Progress
	begins  []operation.CopyOrder
	allowed bool
	stopped bool
	notes   []operation.Phase
	missing string
	refuse  error
	// onAllow is what happens when the data may go.
	onAllow func()
}

var _ Copier = (*copies)(nil)

func (c *copies) Begin(o operation.CopyOrder) (operation.Copy, error) {
	c.begins = append(c.begins, o)
	c.log = append(c.log, "begin")
	return c, c.refuse
}
func (c *copies) Progress() operation.Progress { return c.p }
func (c *copies) Stop(bool)                    { c.stopped = true; c.log = append(c.log, "stop") }
func (c *copies) Allow(operation.Copy) {
	require.Equal(c.t, "verify", c.log[len(c.log)-1], "the majority was not verified right before")
	c.allowed, c.p.Asks = true, false
	c.log = append(c.log, "allow")
	if c.onAllow != nil {
		c.onAllow()
	}
}

func (c *copies) Note(_ context.Context, o operation.CopyOrder, phase operation.Phase, _ gtid.Position) string {
	if c.missing == "" && (len(c.notes) == 0 || c.notes[len(c.notes)-1] != phase) {
		c.notes = append(c.notes, phase)
		c.log = append(c.log, "note "+string(phase))
	}
	require.Equal(c.t, "s3", o.Target)
	return c.missing
}

func (c *copies) NoteOver(target string) {
	require.Equal(c.t, "s3", target)
	c.notes = append(c.notes, operation.Over)
	c.log = append(c.log, "note over")
}

// copying begins a rebuild of s3, a replica.
func copyingTo(t *testing.T, begun func(*RebuildFacts), servers ...topology.Server) (*copies, *Run) {
	t.Helper()
	if len(servers) == 0 {
		servers = list(server(1), replica(2, 1), replica(3, 1, looked))
	}
	c := &copies{fake: newFake(t, servers...)}
	f := facts()
	if begun != nil {
		begun(&f)
	}
	seen := c.look()
	seen.Servers[2].DoneAt = 0
	p := policy(copied)
	plan, err := PlanRebuild(seen, p, Request{Kind: operation.Rebuild, To: "s3", Force: true}, f)
	require.NoError(t, err)
	c.p = operation.Progress{Phase: "copy", Percent: 1}
	return c, Start("op-1", plan, p, Request{}, c)
}

// driven advances a run until it ends or until says so.
func (c *copies) driven(r *Run, until func() bool) {
	c.t.Helper()
	for range 20_000 {
		if r.Ended() || (until != nil && until()) {
			return
		}
		again := r.Advance(context.Background(), c.look(), c)
		require.True(c.t, again > 0 || r.Ended())
		c.at += again
	}
	require.Fail(c.t, "the run does not end", "%+v", r.Record)
}

// finishes lets the copy end with a position as soon as it is allowed to replace.
func (c *copies) finishes(pos string) {
	c.onAllow = func() {
		s := c.server("s3")
		*s = server(3, func(s *topology.Server) {
			s.ReadOnly, s.BinlogState, s.BinlogPos = topology.No, gtid.State{}, gtid.Position{}
			s.SlavePos, s.CurrentPos = position(pos), position(pos)
		})
		c.p.Ended, c.p.Position = true, position(pos)
	}
}

func TestRebuildRuns(t *testing.T) {
	t.Parallel()
	c, r := copyingTo(t, nil)
	c.server("s1").BinlogState = state("0-2-30,0-4-95,0-1-100")
	c.driven(r, func() bool { return len(c.begins) == 1 && c.at > start+5*second })
	require.True(t, r.Aloof())
	require.Equal(t, "copy", r.Record.Progress.Phase)
	require.Equal(t, operation.CopyOrder{Operation: "op-1", Donor: "s2", Target: "s3", Method: operation.ByCommand,
		Phase: operation.Copying, Limit: operation.DefaultRebuildTimeout}, c.begins[0])
	require.False(t, c.allowed)
	c.p.Asks = true
	c.finishes("0-1-90")
	c.driven(r, func() bool { return !r.Aloof() })
	require.False(t, r.Aloof(), "the primary must not be moved while it is joined")
	c.driven(r, nil)
	require.Equal(t, operation.Done, r.Record.Outcome, "%+v", r.Record)
	require.Equal(t, []operation.Phase{operation.Copying, operation.Replacing, operation.Copied, operation.Over}, slices.Compact(c.notes))
	require.True(t, c.allowed)
	sent := strings.Join(c.sent(0), "\n")
	require.Contains(t, sent, "s3: STOP SLAVE '' IO_THREAD\n", "what it acknowledges must not be deleted")
	require.Less(t, slices.Index(c.log, "s3: STOP SLAVE '' IO_THREAD"), slices.Index(c.log, "allow"))
	require.Contains(t, sent,
		"s3: FLUSH LOCAL ENGINE LOGS; RESET MASTER; SET GLOBAL gtid_binlog_state='0-2-30,0-1-90'; SET GLOBAL gtid_slave_pos='0-1-90'\n")
	require.Equal(t, topology.Yes, c.server("s3").ReadOnly)
	require.Equal(t, "10.0.0.1", c.server("s3").Replication[0].Host)
}

func TestRebuildRecordsAWarningOfTheCopyOnce(t *testing.T) {
	t.Parallel()
	c, r := copyingTo(t, nil)
	c.p.Warning = "the copy is used unchecked"
	c.driven(r, func() bool { return c.at > start+5*second })
	require.Equal(t, []string{"the copy is used unchecked"}, r.Record.Warnings)
}

// TestRebuildIsNotAllowed has the copy ask while the data must not go.
func TestRebuildIsNotAllowed(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		spoil func(c *copies)
		mend  func(c *copies)
		// never is true where the run ends.
		never string
	}{
		"no primary": {spoil: func(c *copies) { c.server("s1").Evidence = topology.Refused }, never: "there is no primary"},
		"read-only primary": {spoil: func(c *copies) { c.server("s1").ReadOnly = topology.Yes },
			mend: func(c *copies) { c.server("s1").ReadOnly = topology.No }},
		"not noted": {spoil: func(c *copies) { c.missing = "it is not written to s2 yet" }, mend: func(c *copies) { c.missing = "" }},
		"more than others": {spoil: func(c *copies) {
			c.server("s1").BinlogPos, c.server("s1").BinlogState = position("0-1-105"), state("0-1-105")
			c.frozen = true
			c.server("s3").Replication[0].Received = position("0-1-105")
		}, mend: func(c *copies) { c.frozen = false }},
		"more than others, and silent": {spoil: func(c *copies) {
			c.server("s1").BinlogPos, c.server("s1").BinlogState = position("0-1-105"), state("0-1-105")
			c.frozen = true
			c.server("s3").Replication[0].Received = position("0-1-105")
			c.server("s3").Evidence = topology.Refused
		}, mend: func(c *copies) { c.frozen = false }},
		"somebody replicates from it": {spoil: func(c *copies) { c.server("s2").Replication[0].Host = "10.0.0.3" },
			never: "s2 replicates from s3"},
		"majority lost": {spoil: func(c *copies) { c.refuse2() }, never: "the majority is gone"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, r := copyingTo(t, nil)
			c.driven(r, func() bool { return len(c.begins) == 1 })
			r.copy.forced = false
			x.spoil(c)
			c.p.Asks = true
			until := c.at + 20*second
			c.driven(r, func() bool { return c.at > until })
			require.False(t, c.allowed)
			if x.never != "" {
				require.True(t, r.Ended())
				require.Contains(t, r.Record.Detail, x.never)
				require.True(t, c.stopped)
				return
			}
			require.False(t, r.Ended(), "%+v", r.Record)
			x.mend(c)
			c.finishes("0-1-100")
			c.driven(r, nil)
			require.Equal(t, operation.Done, r.Record.Outcome, "%+v", r.Record)
		})
	}
}

// refuse2 makes all verifications that follow fail.
func (c *copies) refuse2() { c.fake.refuse = c.verifies + 1 }

// TestRebuildFails says in what state the server was left.
func TestRebuildFails(t *testing.T) {
	t.Parallel()
	whole, spoilt := "the data of s3 is unchanged", "s3 may have incomplete data"
	for name, x := range map[string]struct {
		begun   func(*RebuildFacts)
		during  func(c *copies, r *Run)
		outcome string
		text    []string
		over    bool
	}{
		"before": {during: func(c *copies, _ *Run) { c.p.Ended, c.p.Err = true, errors.New("no room") }, outcome: operation.Failed,
			text: []string{"no room", whole}, over: true},
		"after": {during: func(c *copies, _ *Run) {
			c.p.Asks = true
			c.onAllow = func() { c.p.Ended, c.p.Err = true, errors.New("cut off") }
		}, outcome: operation.Failed, text: []string{"cut off", spoilt}},
		"without asking": {during: func(c *copies, _ *Run) { c.p.Ended = true }, outcome: operation.Failed,
			text: []string{"without asking for permission", whole}, over: true},
		"cancelled": {during: func(_ *copies, r *Run) { require.True(t, r.Cancel()) }, outcome: operation.Cancelled,
			text: []string{whole}, over: true},
		"cancelled, again": {begun: begun(operation.Replacing), during: func(_ *copies, r *Run) { require.True(t, r.Cancel()) },
			outcome: operation.Cancelled, text: []string{spoilt}},
		"too long": {during: func(c *copies, _ *Run) { c.at += operation.DefaultRebuildTimeout }, outcome: operation.Failed,
			text: []string{"took longer than 12h", whole}, over: true},
		// What the next monitor finds is for that one to end.
		"abandoned": {during: func(c *copies, r *Run) { r.Abandon(c, "the majority was lost") }, outcome: operation.Abandoned,
			text: []string{whole}},
		"written to": {during: func(c *copies, _ *Run) {
			c.p.Asks = true
			c.finishes("0-1-90")
			finish := c.onAllow
			c.onAllow = func() { finish(); c.server("s3").BinlogState = state("0-3-91") }
		}, outcome: operation.Failed, text: []string{"s3 was written to since it was started with the copy, 0-3-91", spoilt}},
		"cannot join": {during: func(c *copies, _ *Run) {
			c.p.Asks = true
			c.finishes("0-9-500")
		}, outcome: operation.Failed, text: []string{"the copy cannot replicate from s1", spoilt}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, r := copyingTo(t, x.begun)
			c.driven(r, func() bool { return len(c.begins) == 1 })
			x.during(c, r)
			c.driven(r, nil)
			require.Equal(t, x.outcome, r.Record.Outcome, "%+v", r.Record)
			for _, text := range x.text {
				require.Contains(t, r.Record.Detail, text)
			}
			require.Equal(t, x.over, c.notes[len(c.notes)-1] == operation.Over, "%v", c.notes)
		})
	}
	c, r := copyingTo(t, nil)
	c.driven(r, func() bool { return len(c.begins) == 1 })
	c.server("s1").BinlogPos, c.server("s1").BinlogState = position("0-1-105"), state("0-1-105")
	c.frozen = true
	c.server("s3").Replication[0].Received = position("0-1-105")
	c.p.Asks = true
	until := c.at + 20*second
	c.driven(r, func() bool { return c.at > until })
	require.Equal(t, "No", c.server("s3").Replication[0].IO)
	require.True(t, r.Cancel())
	c.driven(r, nil)
	require.Contains(t, r.Record.Detail, whole)
	require.Equal(t, "Yes", c.server("s3").Replication[0].IO, "it does not replicate any more")

	// A new binary log can use numbers that the one before had.
	c, r = copyingTo(t, nil, server(1), replica(2, 1),
		server(3, looked, readOnly, func(s *topology.Server) { s.BinlogState = state("0-1-90,0-3-95") }))
	c.p.Asks = true
	c.finishes("0-1-90")
	finish := c.onAllow
	c.onAllow = func() { finish(); c.server("s3").BinlogState = state("0-3-91") }
	c.driven(r, nil)
	require.Contains(t, r.Record.Detail, "s3 was written to since it was started with the copy, 0-3-91")

	c, r = copyingTo(t, begun(operation.Copied), server(1), replica(2, 1),
		server(3, looked, readOnly, func(s *topology.Server) { s.BinlogState = state("0-3-1") }))
	c.p.Asks = true
	c.finishes("0-1-90")
	again := c.onAllow
	c.onAllow = func() { again(); c.server("s3").BinlogState = state("0-3-1") }
	c.driven(r, nil)
	require.Contains(t, r.Record.Detail, "s3 was written to since it was started with the copy, 0-3-1")

	c, r = copyingTo(t, nil)
	c.refuse = errors.New("no such program")
	c.driven(r, nil)
	require.Contains(t, r.Record.Detail, "no such program")
	require.Equal(t, operation.Over, c.notes[len(c.notes)-1])
}

// TestRebuildGoesOn sets the position of a copy that an attempt before has made.
func TestRebuildGoesOn(t *testing.T) {
	t.Parallel()
	c, r := copyingTo(t, begun(operation.Copied), server(1), replica(2, 1), server(3, looked, readOnly))
	c.driven(r, nil)
	require.Equal(t, operation.Done, r.Record.Outcome, "%+v", r.Record)
	require.Empty(t, c.begins, "nothing is copied twice")
	require.Contains(t, strings.Join(c.sent(0), "\n"),
		"s3: FLUSH LOCAL ENGINE LOGS; RESET MASTER; SET GLOBAL gtid_binlog_state='0-1-90'; SET GLOBAL gtid_slave_pos='0-1-90'\n")
	require.Equal(t, []operation.Phase{operation.Over}, slices.Compact(c.notes))
}

func TestPatchLevelsThatCanBeCopied(t *testing.T) {
	v := func(patch int) topology.Version { return topology.Version{Major: 8, Patch: patch} }
	require.True(t, copymethod.Clone.CanCopy(v(42), v(37)))
	require.False(t, copymethod.Clone.CanCopy(v(42), v(36)))
	require.True(t, copymethod.Command.CanCopy(v(36), v(42)))
}

func TestStepShowsNoPassword(t *testing.T) {
	st := sqlStep("promotion SQL", "s1", second, "", "ALTER USER a IDENTIFIED BY 'Zq7'")
	require.Equal(t, "ALTER USER a IDENTIFIED BY '********'", st.Statement)
	require.Contains(t, sqlOf(st), "Zq7")
}

func TestRejectedHistoryFailsAtOnce(t *testing.T) {
	t.Parallel()
	for _, answer := range []Answer{{Known: true, Code: 1227, Err: errTest}, {Known: true, Err: ErrNotSent}} {
		c, r := copyingTo(t, nil)
		c.rule(rule{server: "s3", sql: "RESET MASTER", times: 1, answer: answer})
		c.p.Asks = true
		c.finishes("0-1-90")
		c.driven(r, nil)
		require.Equal(t, operation.Failed, r.Record.Outcome)
		require.Contains(t, r.Record.Detail, answer.Err.Error())
		require.Less(t, c.at-start, resetLimit/2)
	}
}

func TestCloneOfADonorWhoseCommitsWait(t *testing.T) {
	t.Parallel()
	donor := server(1, executed(oneUUID, oneUUID+":1-9"), semiSyncOn)
	plan := func(method func(*operation.Policy)) error {
		c := cluster(donor, server(2, executed(twoUUID, oneUUID+":1-9"), readOnly, looked))
		_, err := PlanRebuild(c, policy(method), Request{Kind: operation.Rebuild, To: "s2", Force: true}, facts())
		return err
	}
	require.NoError(t, plan(cloned), "no commit waits")
	donor.Committing, _ = gtid.ParseSet(oneUUID + ":10")
	require.ErrorContains(t, plan(cloned), "would block the copy")
	require.NoError(t, plan(copied))
}
