package prepare

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestStatementWaitsForABusyReplica(t *testing.T) {
	t.Parallel()
	const busy = "s2 is probably busy applying a long transaction, or with a backup"
	for name, x := range map[string]struct {
		patient  bool
		busyFor  time.Duration
		promoted error
		attempts int
		want     string
	}{
		"it is idle":             {patient: true, attempts: 1},
		"the transaction ends":   {patient: true, busyFor: 40 * time.Second, attempts: 5},
		"the transaction lasts":  {true, time.Hour, nil, 18, busy + "; gave up after 5m0s (--wait-timeout)"},
		"it is promoted":         {true, time.Hour, errors.New("its source has changed"), 1, "its source has changed"},
		"a thread stays stopped": {false, time.Hour, nil, 1, "the server is busy"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var lines []string
				s := &session{facts: &stock().s[1], patient: x.patient}
				s.cluster = &Cluster{Patience: 5 * time.Minute, Waiting: func(text string) { lines = append(lines, text) }}
				began, attempts := time.Now(), 0
				err := s.outwaitLocks(t.Context(), func(context.Context) error {
					if attempts++; time.Since(began) >= x.busyFor {
						return nil
					}
					time.Sleep(2 * time.Second)
					return errBusy
				}, func(context.Context) error { return x.promoted })
				if x.want == "" {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, x.want)
				}
				require.Equal(t, x.attempts, attempts)
				if attempts > 1 {
					require.Contains(t, lines[0], busy)
				}
			})
		})
	}
}

func TestStatementIsNotRepeatedWhileRolesChange(t *testing.T) {
	t.Parallel()
	seal := func(f *Facts) { f.ReadOnly = topology.Yes }
	for name, x := range map[string]struct {
		server int
		change func(planned, now *Facts)
		want   string
	}{
		"the primary stays":         {0, func(_, _ *Facts) {}, ""},
		"the primary is demoted":    {0, func(_, now *Facts) { seal(now) }, "it has become read-only"},
		"prepare seals a replica":   {1, func(_, now *Facts) { seal(now) }, ""},
		"a promotion has begun":     {1, func(_, now *Facts) { now.Replication[0].IO = "No" }, "its replication has stopped"},
		"it was stopped before":     {1, func(was, now *Facts) { was.Replication[0].SQL, now.Replication[0].SQL = "No", "No" }, ""},
		"a replica has been opened": {1, func(was, _ *Facts) { seal(was) }, "it has become writable"},
		"a replica has been moved":  {1, func(_, now *Facts) { now.Replication = from(3) }, "source has changed"},
	} {
		planned, now := &stock().s[x.server], &stock().s[x.server]
		x.change(planned, now)
		if err := (&session{primary: x.server == 0}).roleChanging(planned, now); x.want == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, x.want, name)
		}
	}
}

func TestSlowStatementIsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		s := &session{facts: &stock().s[1], cluster: &Cluster{Waiting: func(text string) { lines = append(lines, text) }}}
		require.NoError(t, s.reportWhile(func() error { time.Sleep(40 * time.Second); return nil }))
		require.Len(t, lines, 2)
		require.Contains(t, lines[1], "s2: waiting until a statement has ended (35s so far): s2 is probably busy applying")
	})
}
