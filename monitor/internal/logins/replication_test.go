package logins

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/stubfleet"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

// loginFleet lets an account in, or not.
type loginFleet struct {
	stubfleet.Fleet
	err error
}

func (*loginFleet) Lacks() ability.Set { return ^(ability.Side | ability.Login) }

func (f *loginFleet) Look(context.Context, string, string) ([]sqlrows.Table, error) {
	return nil, errors.New("no privilege")
}

func (f *loginFleet) LogInAsReplica(context.Context, string, string, string, bool, map[string]topology.ReplicationTLS) error {
	return f.err
}

func TestRefusalDoesNotHideAnUntestedServer(t *testing.T) {
	t.Parallel()
	l := account{refused: map[string]refusal{"s3": {err: errors.New("account is locked"), anywhere: true}}}
	require.False(t, l.unverified())
	l.refused["s2"] = refusal{err: backend.ErrNoReplicaCertificate}
	require.True(t, l.unverified())
}

// TestChangedReplicationPassword: that the account of replicas has another password is a fault
// within a minute, though no server accepts it any more.
func TestChangedReplicationPassword(t *testing.T) {
	t.Parallel()
	e, fleet := snapshottest.Env(), &loginFleet{}
	var l account
	e.Policy.ReplicationUser = "repl"
	servers := []topology.Server{{Name: "s1", Evidence: topology.Answered, ServerID: 1},
		{Name: "s2", Evidence: topology.Answered, ServerID: 2}}
	in := Input{Fleet: executor.NewFleet(fleet), Servers: servers}
	look := func() {
		l.poll(t.Context(), e, in)
		require.Eventually(t, func() bool { l.poll(t.Context(), e, in); return !l.queries.Waiting() }, time.Minute, time.Millisecond)
	}
	look()
	require.Empty(t, l.refused)
	fleet.err = &mysql.MySQLError{Number: 1045, Message: "Access denied"}
	look()
	require.Empty(t, l.refused, "they were asked a moment ago")
	e.Clock = snapshottest.Clock(e.Clock.Now() + time.Minute)
	look()
	faults, notes := l.findings("repl", nil)
	require.Empty(t, notes)
	require.Len(t, faults, 2)
	require.Contains(t, faults[0].Text, `s1 refuses replication_user "repl", which it accepted before`)
	require.Contains(t, l.refusing(), "s2", "nothing is moved there")

	fleet.err = nil
	e.Clock = snapshottest.Clock(e.Clock.Now() + time.Minute)
	look()
	require.Empty(t, l.refused, "it may have been created a moment late")

	fleet.err = &mysql.MySQLError{Number: 1045, Message: "Access denied"}
	e.Clock = snapshottest.Clock(e.Clock.Now() + time.Minute)
	look()
	require.Len(t, l.refused, 2)
	servers[1].Replication = []topology.Replication{{IO: "Yes", SourceServerID: servers[0].ServerID}}
	look()
	require.NotContains(t, l.refused, "s1", "a replica is connected to it")
	l = account{} // as after a reload
	servers[1].Replication = nil
	look()
	faults, notes = l.findings("repl", nil)
	require.Empty(t, faults)
	require.Len(t, notes, 1, "it may be limited to the hosts of the servers")
	require.Empty(t, l.refusing())
}

func TestEveryRefusalOfALoginCounts(t *testing.T) {
	t.Parallel()
	const denied, noPlugin, unheardOf = 1045, 1524, 9999
	for code, refuses := range map[uint16]bool{
		denied: true, noPlugin: true, unheardOf: true, 1130: true, 1184: true, 1251: true, 3159: true, 3955: true,
		1040: false, 1041: false, 1043: false, 1053: false, 1135: false, 1159: false, 1203: false, 1226: false, 1927: false,
		2013: false, 3032: false,
	} {
		e, l := snapshottest.Env(), account{}
		e.Policy.ReplicationUser = "repl"
		l.poll(t.Context(), e, Input{})
		l.record(e, background.Answer[refusal]{Server: "s1"}, 0)
		err := &mysql.MySQLError{Number: code}
		for range 2 {
			l.record(e, background.Answer[refusal]{Server: "s2", Value: refusal{err: err}, Err: err}, 0)
		}
		faults, _ := l.findings("repl", nil)
		require.Equal(t, refuses, len(faults) == 1, code)
		if code == noPlugin || code == unheardOf {
			require.NotContains(t, faults[0].Remedy, "replication_password")
			require.Less(t, l.refusals["s2"], 2, "the test goes on, because it cannot lock the account")
		}
	}
}

func TestGrantIsNoticedSoon(t *testing.T) {
	t.Parallel()
	e, fleet, l := snapshottest.Env(), &loginFleet{err: backend.ErrNoReplicationPrivilege}, account{}
	e.Policy.ReplicationUser = "repl"
	servers := []topology.Server{{Name: "s1", Evidence: topology.Answered}}
	in := Input{Fleet: executor.NewFleet(fleet), Servers: servers, Leads: true}
	for _, unverified := range []bool{true, false} {
		require.Eventually(t, func() bool { l.poll(t.Context(), e, in); return !l.queries.Waiting() }, time.Minute, time.Millisecond)
		require.Equal(t, unverified, l.unverified())
		fleet.err, e.Clock = nil, snapshottest.Clock(e.Clock.Now()+5*time.Second)
	}
}
