package monitor

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

// slowPrimary is a clock and a healthy cluster in which the last probe of the primary has a given age.
type slowPrimary struct {
	Clock
	executor.Core
	now, age time.Duration
}

func (f *slowPrimary) Now() time.Duration { return f.now }
func (f *slowPrimary) Wall() time.Time    { return time.Unix(0, int64(f.now)) }
func (*slowPrimary) Wake()                {}
func (*slowPrimary) Rows() []locks.Row    { return snapshottest.New(election.Secondary).Rows }

func (*slowPrimary) Do(_ context.Context, actions []backend.Action) []backend.Outcome {
	return make([]backend.Outcome, len(actions))
}

func (f *slowPrimary) Observe(context.Context) ([]topology.Server, []locks.Row) {
	f.now += time.Second
	servers := snapshottest.New(election.Secondary).Servers
	for i := range servers {
		servers[i].SentAt, servers[i].DoneAt = f.now, f.now
	}
	servers[0].SentAt -= f.age
	return servers, f.Rows()
}

func TestRejoinWaitsForAProbeOfThePrimary(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Quorum: election.None, Interval: 2 * time.Second, Timeout: 3 * time.Second}
		cfg.Policy.ReplicationUser, cfg.Policy.StateSchema = "repl", "-"
		for _, s := range snapshottest.New(election.Secondary).Servers {
			cfg.Servers = append(cfg.Servers, ServerConfig{Name: s.Name, Address: s.Address})
		}
		f := &slowPrimary{now: snapshottest.Now}
		m, err := New(cfg, WithClock(f))
		require.NoError(t, err)
		ticks := func(n int, age time.Duration) {
			f.age = age
			for range n {
				synctest.Wait()
				m.tick(t.Context(), executor.NewFleet(f))
			}
			synctest.Wait()
		}
		result := make(chan error, 1)
		rejoin := func(ctx context.Context) {
			_, err := m.Command(ctx, Command{Action: ActRejoin, Server: "s2", Force: true, DryRun: true})
			result <- err
		}
		const late = 2 * time.Second

		go rejoin(t.Context())
		ticks(2, late)
		require.Empty(t, result)
		ticks(1, 0)
		require.NoError(t, <-result)

		go rejoin(t.Context())
		ticks(6, late)
		require.ErrorContains(t, <-result, "probed again", "the wait is bounded")

		go rejoin(t.Context())
		ticks(1, late)
		go rejoin(t.Context())
		ticks(1, late)
		require.ErrorContains(t, <-result, "probed again", "it must not delay the next command")
		ticks(1, 0)
		require.NoError(t, <-result)

		ctx, cancel := context.WithCancel(t.Context())
		go rejoin(ctx)
		ticks(1, late)
		cancel()
		require.ErrorContains(t, <-result, "was not executed")
	})
}
