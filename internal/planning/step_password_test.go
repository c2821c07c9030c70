package planning

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func loginAs(user string) change { return link(func(r *topology.Replication) { r.User = user }) }

func refusedLogin(r *topology.Replication) { r.IO, r.IOErrno = "Connecting", sqlcode.AccessDenied }

func TestWhoKeepsThePassword(t *testing.T) {
	t.Parallel()
	const account = "MASTER_PASSWORD"
	for name, x := range map[string]struct {
		kind    operation.Kind
		user    string
		current []string
		omits   bool
	}{
		"current":         {operation.Switchover, "repl", []string{"s2", "s3"}, true},
		"unknown":         {operation.Switchover, "repl", []string{"s2"}, false},
		"changed by hand": {operation.Switchover, "other", []string{"s2", "s3"}, false},
		"delayed":         {operation.Switchover, "repl", []string{"s2", "s3"}, false},
		"failover":        {operation.Failover, "repl", []string{"s2", "s3"}, false},
	} {
		c := cluster(server(1, strong), replica(2, 1, acknowledges, loginAs("repl")), replica(3, 1, acknowledges, loginAs(x.user)))
		if name == "delayed" {
			c.Servers[2].Replication[0].Delay = 60
		}
		if c.CurrentLogins = x.current; x.kind == operation.Failover {
			down(&c.Servers[0])
			c.PrimaryDead = true
		}
		plan, err := planned(c, policy(), Request{Kind: x.kind, To: "s2"})
		require.NoError(t, err, name)
		repointings := 0
		for _, st := range slices.Concat(plan.Steps, slices.Concat(plan.Then...)) {
			if first, is := st.action.(followFirst); is {
				require.Contains(t, strings.Join(first.undo, ";"), account, "%s: nothing checks a rollback", name)
			}
			if st.Name == "connect to s2" || st.Name == "replicate from s2" {
				repointings++
				require.Equal(t, x.omits && st.Server == "s3", !strings.Contains(st.Statement, account), "%s: %s", name, st.Statement)
			}
		}
		require.NotZero(t, repointings, name)
	}
}

func TestRefusedReplicaGetsThePassword(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		force bool
		// needs is the number of passwords that s3 must get before s2 lets it in.
		needs, sent int
		lost        bool
		// unreachable is how long s3 first has another error.
		unreachable time.Duration
		want        string
	}{
		"right guess":                       {want: operation.Done},
		"right guess, after promotion":      {force: true, want: operation.Done},
		"first follower":                    {needs: 1, sent: 1, want: operation.Done},
		"after the promotion":               {force: true, needs: 1, sent: 1, want: operation.Done},
		"another error first":               {force: true, unreachable: 10 * time.Second, needs: 1, sent: 1, want: operation.Done},
		"refused again after the promotion": {force: true, needs: 9, sent: 1, want: operation.Done},
		"no answer after the promotion":     {force: true, needs: 9, sent: maxAttempts, lost: true, want: operation.Done},
		"refused again":                     {needs: 9, sent: 2, want: operation.Undone},
		"no answer, so no rollback":         {needs: 9, sent: 1, lost: true, want: operation.Undone},
	} {
		f := newFake(t, server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges, loginAs("repl")))
		c, r := f.look(), Request{Kind: operation.Switchover, To: "s2", Force: x.force}
		c.CurrentLogins = []string{"s3"}
		plan, err := planned(c, policy(), r)
		require.NoError(t, err, name)
		plan.Steps = slices.DeleteFunc(plan.Steps, func(st Step) bool { _, is := st.action.(readiness); return is })
		sent, answer := 0, Answer{Known: true}
		if x.lost {
			answer = Answer{Err: context.DeadlineExceeded}
		}
		f.rule(rule{server: "s3", sql: "MASTER_PASSWORD", effect: true, answer: answer, before: func() { sent++ }})
		run := Start("op-1", plan, policy(), r, f)
		for began := f.at; !run.Ended(); {
			c = f.look()
			if link := c.linkFrom(2, 1); link != nil && sent < x.needs {
				if refusedLogin(link); f.at-began < x.unreachable {
					link.IOErrno = sqlcode.ConnHostError
				}
			}
			f.at += run.Advance(t.Context(), c, f)
		}
		require.Equal(t, x.want, run.Record.Outcome, "%s: %s", name, run.Record.Detail)
		require.Equal(t, x.sent, sent, name)
		if x.want == operation.Done && x.sent == x.needs {
			require.Empty(t, run.Record.Warnings, name)
		}
	}
}

func TestNextMonitorSendsARefusedPassword(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		received string
		want     status
	}{"nothing received": {"0-1-100", due}, "relay log is needed": {"0-1-101", waiting}} {
		f := newFake(t, server(1), replica(2, 1))
		c := cluster(server(1), replica(2, 1, loginAs("repl"), link(refusedLogin), received(x.received)))
		duty := reconcile.Duty{Server: "s2", Task: reconcile.Confirm, HasPassword: true}
		steps, err := builder{planner: newPlanner(c, policy())}.dutySteps(reconcile.Intent{To: "s1"}, duty)
		require.NoError(t, err)
		run := Start("op-1", Plan{Kind: operation.Switchover, To: "s1"}, policy(), Request{}, f)
		require.Equal(t, x.want, run.poll(t.Context(), c, f, &lane{steps: steps, followUp: true}).status, name)
	}
}

func TestKeptPasswordAddsNoWait(t *testing.T) {
	t.Parallel()
	took := func(current ...string) time.Duration {
		f := newFake(t, server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges, loginAs("repl")))
		c, r := f.look(), Request{Kind: operation.Switchover, To: "s2", Force: true}
		c.CurrentLogins = current
		plan, err := planned(c, policy(), r)
		require.NoError(t, err)
		for run := Start("op-1", plan, policy(), r, f); !run.Ended(); {
			if c = f.look(); c.linkFrom(2, 1) != nil {
				down(&c.Servers[2])
			}
			f.at += run.Advance(t.Context(), c, f)
		}
		return f.at
	}
	require.Equal(t, took(), took("s3"), "s3 freezes once it is repointed")
}
