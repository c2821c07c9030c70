package checks

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/stubfleet"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

// restartRig polls one check of a lossless cluster whose replica s2 restarts. It is also the fleet and the clock.
type restartRig struct {
	stubfleet.Fleet
	snapshottest.Clock
	t       *testing.T
	checks  *Checks
	servers []topology.Server
	s2      *topology.Server
	// The queries of s2 take delay, and then fail with err. With async it does not acknowledge.
	delay time.Duration
	err   error
	async bool
	// With waiting, a commit waits on the primary.
	waiting bool
}

func (*restartRig) Lacks() ability.Set { return ^ability.Side }

func (r *restartRig) Look(_ context.Context, server, sql string) ([]sqlrows.Table, error) {
	if server == "s2" {
		if time.Sleep(r.delay); r.err != nil {
			return nil, r.err
		}
	}
	table := sqlrows.Table{Columns: []string{"Variable_name", "Value"}}
	switch {
	case sql == acksStatement:
		table.Rows = [][]*string{{new("Rpl_semi_sync_master_clients"), new("1")}}
		if r.waiting {
			table.Rows = append(table.Rows, []*string{new("Rpl_semi_sync_master_wait_sessions"), new("1")},
				[]*string{new("Rpl_semi_sync_master_yes_tx"), new("7")})
		}
	case sql == acks.ReplicaStatusStatement && !r.async:
		table.Rows = [][]*string{{new("Rpl_semi_sync_slave_status"), new("ON")}}
	}
	return []sqlrows.Table{table}, nil
}

func (r *restartRig) Scan(ctx context.Context, server, sql string) ([]sqlrows.Table, error) {
	return r.Look(ctx, server, sql)
}

func newRestartRig(t *testing.T, only func(*Checks) periodic) *restartRig {
	t.Helper()
	e := snapshottest.Env()
	r := &restartRig{Clock: snapshottest.Clock(snapshottest.Now), t: t, servers: snapshottest.New(election.Primary).Servers}
	e.Clock = r
	r.checks, r.s2 = New(e), &r.servers[1]
	r.checks.periodic = slices.DeleteFunc(r.checks.periodic, func(check scheduled) bool { return check.periodic != only(r.checks) })
	for i := range r.servers {
		r.servers[i].Flavor = topology.MariaDB
		r.servers[i].SemiSync = topology.SemiSync{Known: true, PrimaryOn: i == 0, ReplicaOn: true, Timeout: 10000 * time.Hour,
			WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
	}
	require.False(t, r.checkedAfter(0))
	require.True(t, r.checkedAfter(time.Millisecond))
	return r
}

// checkedAfter lets time pass, and then runs a tick.
func (r *restartRig) checkedAfter(d time.Duration) bool {
	time.Sleep(d)
	synctest.Wait()
	r.Clock += snapshottest.Clock(d)
	r.checks.Poll(r.t.Context(), Input{Now: r.Now(), Fleet: executor.NewFleet(r), Servers: r.servers, Leads: true, Primary: "s1"})
	synctest.Wait()
	return r.checks.Checked(r.s2)
}

func TestRestartedServerIsNotCheckedBeforeItAnswers(t *testing.T) {
	t.Parallel()
	for name, check := range map[string]func(*Checks) periodic{
		"settings":       func(c *Checks) periodic { return &c.Settings },
		"damaged tables": func(c *Checks) periodic { return c.damagedTables },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newRestartRig(t, check)
				r.s2.StartedAt, r.delay, r.err = r.Now(), 2*time.Second, context.DeadlineExceeded
				require.False(t, r.checkedAfter(0))
				require.False(t, r.checkedAfter(time.Second), "the query is slow")
				require.False(t, r.checkedAfter(time.Second), "it has failed")
				require.False(t, r.checkedAfter(time.Second), "the pause before the retry")
				require.True(t, r.checks.Checked(&r.servers[2]))
				r.delay, r.err = 0, nil
				require.False(t, r.checkedAfter(2*background.FirstRetry))
				require.True(t, r.checkedAfter(time.Second))
			})
		})
	}
}

func TestAcknowledgementIsReadAtOnceAfterARestart(t *testing.T) {
	t.Parallel()
	for _, seenDown := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			r := newRestartRig(t, func(c *Checks) periodic { return &c.Acks })
			if seenDown {
				r.s2.Evidence = topology.Refused
				require.False(t, r.checkedAfter(0))
			}
			r.s2.Evidence, r.s2.StartedAt, r.async = topology.Answered, r.Now(), true
			require.False(t, r.checkedAfter(acksInterval/2))
			require.True(t, r.checkedAfter(time.Millisecond))
			require.Equal(t, topology.No, r.checks.Acks.tracker.Status("s2"))
		})
	}
}

func TestRestartDuringAReadDoesNotMakeACommitLookStuck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRestartRig(t, func(c *Checks) periodic { return &c.Acks })
		r.delay, r.waiting = time.Second, true
		r.checkedAfter(acksInterval)
		r.s2.StartedAt, r.delay = r.Now()+time.Millisecond, 0
		for _, pause := range []time.Duration{time.Second / 2, time.Second, time.Millisecond} {
			r.checkedAfter(pause)
			require.False(t, r.checks.Acks.Stuck("s1"))
		}
	})
}

func TestPostponedCheckIsStillOwed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRestartRig(t, func(c *Checks) periodic { return &c.Settings })
		r.s2.StartedAt, r.s2.NoSpace = r.Now(), true
		require.False(t, r.checkedAfter(0))

		r = newRestartRig(t, func(c *Checks) periodic { return c.damagedTables })
		r.s2.StartedAt, r.s2.Rebuilding = r.Now(), "load"
		require.False(t, r.checkedAfter(0))
	})
}
