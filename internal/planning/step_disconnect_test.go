package planning

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const stopsReceiving = "STOP SLAVE '' IO_THREAD"

func distantSwitchover(t *testing.T) (*fake, *Run) {
	t.Helper()
	f := newFake(t, server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges))
	c, r := f.look(), Request{Kind: operation.Switchover, From: "s1", To: "s2"} // which has no first followers
	c.Servers[2].SentAt -= distant
	plan, err := planned(c, policy(), r)
	require.NoError(t, err)
	run := Start("op-1", plan, policy(), r, f)
	f.drive(run, at(run, "catch up"))
	run.block.connection = 1 // the fake has no connection IDs
	return f, run
}

func TestDistantReplicaStopsWithThePromotion(t *testing.T) {
	t.Parallel()
	f, run := distantSwitchover(t)
	f.drive(run, run.Turned)
	last := f.batches[len(f.batches)-1]
	require.Len(t, last, 2)
	require.Equal(t, stopsReceiving, last[0].SQL)
	require.Contains(t, last[1].SQL, "read_only=0")
}

func TestFailedPromotionRestartsTheDistantReplica(t *testing.T) {
	t.Parallel()
	f, run := distantSwitchover(t)
	f.rule(rule{server: "s2", sql: "read_only=0", times: 1, answer: Answer{Known: true, Err: errTest}})
	f.drive(run, nil)
	require.Equal(t, operation.Undone, run.Record.Outcome)
	require.Contains(t, run.Record.Detail, "stop IO thread on s3")
	require.NotEqual(t, "No", f.server("s3").Replication[0].IO)
}

func TestRepointingAwaitsAnUnansweredStop(t *testing.T) {
	t.Parallel()
	f, run := distantSwitchover(t)
	f.rule(rule{server: "s3", sql: stopsReceiving, times: 1, answer: Answer{Err: errTest}})
	repointed := func() bool {
		return slices.ContainsFunc(f.log, func(l string) bool { return strings.HasPrefix(l, "s3: ") && strings.Contains(l, "CHANGE") })
	}
	f.drive(run, run.Turned)
	turnedAt := f.at
	f.drive(run, func() bool { return f.at > turnedAt+second })
	require.False(t, repointed())
	f.server("s3").Replication[0].IO = "No"
	f.drive(run, repointed)
	require.Less(t, f.at, turnedAt+2*second)
}

func TestFormerMySQLPrimaryIsRepointedLast(t *testing.T) {
	t.Parallel()
	f, run := distantSwitchover(t)
	f.drive(run, run.Turned)
	run.noticedAt = f.at + second
	f.server("s1").Flavor = topology.MySQL
	repointed := func(server string) func() bool {
		return func() bool {
			return slices.ContainsFunc(f.log, func(l string) bool { return strings.HasPrefix(l, server) && strings.Contains(l, "CHANGE") })
		}
	}
	f.drive(run, repointed("s3"))
	require.Less(t, f.at, run.noticedAt)
	f.drive(run, repointed("s1"))
	require.True(t, repointed("s1")())
	require.GreaterOrEqual(t, f.at, run.noticedAt)
}

func TestUnsentRepointingIsRepeated(t *testing.T) {
	t.Parallel()
	f, run := switchover(t)
	unsent := make(chan struct{})
	f.rule(rule{server: "s3", sql: "CHANGE", times: 1, answer: Answer{Err: errTest, Unsent: unsent}})
	follows := func() bool { return pointsTo(*f.server("s3"), f.server("s2").Address) }
	f.drive(run, run.Turned)
	turnedAt := f.at
	f.drive(run, func() bool { return f.at > turnedAt+3*second })
	require.False(t, follows(), "the first statement may still be running")
	close(unsent)
	f.drive(run, follows)
	require.True(t, follows())
	require.Less(t, f.at, turnedAt+asyncLimit)
}
