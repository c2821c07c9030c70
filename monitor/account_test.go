package monitor

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// setClock stands where it is set.
type setClock struct {
	*realClock
	now time.Duration
}

func (c *setClock) Now() time.Duration { return c.now }

// doorFleet lets an account in, or not.
type doorFleet struct {
	Fleet
	err error
}

func (f *doorFleet) Look(context.Context, string, string) ([]sqlrows.Table, error) {
	return nil, errors.New("no privilege")
}

func (f *doorFleet) LogIn(_ context.Context, _, _, _ string, _ bool) error { return f.err }

// TestChangedReplicationPassword: that the account of replicas has another password is a fault
// within a minute, though no server accepts it any more.
func TestChangedReplicationPassword(t *testing.T) {
	t.Parallel()
	clock, fleet := &setClock{realClock: newRealClock(), now: time.Hour}, &doorFleet{}
	m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env()), clock: clock, log: zerolog.New(io.Discard)}
	m.env.Policy.ReplicationUser = "repl"
	servers := []topology.Server{{Settings: topology.Settings{Name: "s1"}, Evidence: topology.Answered, ServerID: 1}, {Settings: topology.Settings{Name: "s2"}, Evidence: topology.Answered, ServerID: 2}}
	look := func() {
		m.tryLogins(t.Context(), executor.NewFleet(fleet), servers)
		require.Eventually(t, func() bool { m.tryLogins(t.Context(), executor.NewFleet(fleet), servers); return !m.logins.open() }, time.Minute, time.Millisecond)
	}
	look()
	require.Empty(t, m.logins.refused)
	fleet.err = &mysql.MySQLError{Number: 1045, Message: "Access denied"}
	look()
	require.Empty(t, m.logins.refused, "they were asked a moment ago")
	clock.now += time.Minute
	look()
	faults, notes := m.loginFaults()
	require.Empty(t, notes)
	require.Len(t, faults, 2)
	require.Contains(t, faults[0].Text, `s1 refuses replication_user "repl", which it accepted before`)
	require.Contains(t, m.sight(scene{Snapshot: &snapshot.Snapshot{Servers: servers, Rows: make([]locks.Row, 2)}}).NoLogin, "s2", "nothing is moved there")

	fleet.err = nil
	clock.now += time.Minute
	look()
	require.Empty(t, m.logins.refused, "it may have been created a moment late")

	fleet.err = &mysql.MySQLError{Number: 1045, Message: "Access denied"}
	clock.now += time.Minute
	look()
	require.Len(t, m.logins.refused, 2)
	servers[1].Replication = []topology.Replication{{IO: "Yes", SourceServerID: servers[0].ServerID}}
	look()
	require.NotContains(t, m.logins.refused, "s1", "a replica is connected to it")
	m.logins = logins{} // as after a reload
	servers[1].Replication = nil
	look()
	faults, notes = m.loginFaults()
	require.Empty(t, faults)
	require.Len(t, notes, 1, "it may be limited to the hosts of the servers")
	require.Empty(t, m.sight(scene{Snapshot: &snapshot.Snapshot{Servers: servers, Rows: make([]locks.Row, 2)}}).NoLogin)
}

// TestLoginThatStaysRefused: a replica that was given the configured account in vain gets it again
// only when that may be another one.
func TestLoginThatStaysRefused(t *testing.T) {
	t.Parallel()
	st := newStage(election.Primary)
	st.Servers[1].Replication[0].IO, st.Servers[1].Replication[0].IOErrno = "Connecting", 1045
	st.Graph = topology.NewGraph(st.Servers)
	m := &Monitor{env: snapshottest.Env(), store: store.New(snapshottest.Env()), ops: newOperations(), log: zerolog.Nop(), clock: newRealClock(), timing: st.Timing, mem: memory{chosen: "s1", offered: "s1"},
		logins: logins{accepted: map[string]bool{"s1": true}}}
	m.env.Policy.AutoRejoin = true
	m.ops.strayAt["s2"], m.ops.resumed["s2"] = -time.Hour, "s1 "
	m.ops.refused["s2"] = operation.Refusal{Code: "rejoin_failed", Remedy: "it is tried again"}
	m.rejoin(t.Context(), m.hands(nil, st.scene))
	require.Equal(t, "mend that, then lockstepctl call rejoin s2", m.ops.refused["s2"].Remedy)

	m.pending = &m.d
	m.adopt(&executor.Fleet{})
	require.Empty(t, m.ops.resumed)
}
