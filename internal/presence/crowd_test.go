package presence

import (
	"fmt"
	"slices"
	"testing"

	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// crowd is many monitors on one server. The first one leads.
type crowd struct {
	db      *sqlx.DB
	members []*member
}

func (c *crowd) growTo(t *testing.T, size int) {
	t.Helper()
	for n := len(c.members) + 1; n <= size; n++ {
		m := join(t, c.db, Announcement{Instance: uint32(n), Name: fmt.Sprint("m", n), Status: Status{Known: true, Carries: true}})
		if n > pageSlots {
			m.probe(t) // the first page is full
		}
		c.members = append(c.members, m)
		m.directory.SetLeader(c.members[0].Connection)
	}
}

// legacyHolders returns the monitors that an older version finds.
func (c *crowd) legacyHolders(t *testing.T) (ids []uint64) {
	t.Helper()
	for n := range LegacySlots {
		var id uint64
		require.NoError(t, c.db.GetContext(t.Context(), &id, fmt.Sprintf("SELECT COALESCE(IS_USED_LOCK('lockstep_m%d'),0)", n)))
		if id != 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

func TestManyMonitors(t *testing.T)        { testManyMonitors(t, "") }
func TestManyMonitorsOnMySQL(t *testing.T) { testManyMonitors(t, testdb.MySQL) }

func testManyMonitors(t *testing.T, version string) {
	t.Helper()
	db, err := sqlx.Open("mysql", testdb.New(t, testdb.Options{Version: version, MaxConnections: 300}).DSN(testdb.MonitorUser))
	require.NoError(t, err)
	t.Cleanup(func() { _ = db.Close() })
	c := &crowd{db: db}

	var lookups []int
	for _, size := range []int{20, 200} {
		c.growTo(t, size)
		leader, secondary, last := c.members[0], c.members[1], c.members[size-1]
		require.Len(t, leader.discover(t), size-1)
		require.Len(t, secondary.discover(t), size-1)
		secondary.probe(t)
		lookups = append(lookups, secondary.lookups)

		// Clients that connected since a peer's last turn count as soon as a drain or a switchover begins.
		busy := []*member{c.members[2], c.members[size/2], last}
		for _, m := range busy {
			m.Status.Connections = 1
			m.probe(t)
		}
		leader.Status.Phase, leader.probes = Soon, 0
		seenByLeader := leader.discover(t)
		require.LessOrEqual(t, leader.probes, 3)
		require.Contains(t, secondary.probe(t).Peers, leader.Peer, "every probe reads the leader")
		secondary.Status.Drain = true
		seenBySecondary := secondary.discover(t)
		for _, m := range busy {
			require.Contains(t, seenByLeader, m.Peer)
			require.Contains(t, seenBySecondary, m.Peer)
			m.Status.Connections = 0
			m.probe(t)
		}
		leader.Status.Phase, secondary.Status.Drain = NoDrain, false
	}
	t.Logf("lookups in a secondary's probe with 20 and 200 monitors: %v", lookups)
	require.Less(t, lookups[1], 2*lookups[0])

	c.checkReconnect(t)
	c.checkLegacySlots(t)

	leader := c.members[0]
	c.growTo(t, MaxMonitors)
	require.Len(t, leader.discover(t), MaxMonitors-1)
	require.False(t, leader.probe(t).Full)
	c.growTo(t, slotPages*pageSlots+1)
	require.True(t, leader.probe(t).Full)
	require.True(t, c.members[len(c.members)-1].probe(t).Full, "the monitor without a slot")

	const stopped = MaxMonitors
	for _, m := range c.members[:stopped] {
		_, err := m.conn.ExecContext(t.Context(), "DO RELEASE_ALL_LOCKS()")
		require.NoError(t, err)
	}
	c.members[stopped].probe(t)
	c.members[stopped].probe(t)
	require.Len(t, join(t, db, Announcement{}).discover(t), slotPages*pageSlots-stopped, "monitors beyond empty pages")
}

// checkReconnect requires that a new connection recognizes the peers without reading their whole records.
func (c *crowd) checkReconnect(t *testing.T) {
	t.Helper()
	m := join(t, c.db, Announcement{})
	peers := m.discover(t)
	before, probes := m.directory, m.probes
	for _, p := range peers[1:] {
		before.Remember(p.Connection)
	}
	m.directory, m.probes = NewDirectory("lockstep", m.Connection, 0), 0
	m.directory.Inherit(before)
	require.Equal(t, peers, m.discover(t))
	require.Less(t, m.probes, probes/4)
}

// checkLegacySlots requires that an older version finds a slot, and sees a leader that was the last to start.
func (c *crowd) checkLegacySlots(t *testing.T) {
	t.Helper()
	require.Len(t, c.legacyHolders(t), LegacySlots-1)
	last, yielding := c.members[len(c.members)-1], c.members[3:6]
	last.directory.SetLeader(last.Connection)
	last.probe(t)
	require.Contains(t, c.legacyHolders(t), last.Connection)
	for _, m := range slices.Concat(yielding, yielding) {
		m.probe(t)
	}
	require.Len(t, c.legacyHolders(t), LegacySlots-1, "only one makes room")

	// Without its other slot, a monitor looks like an older version.
	_, err := last.conn.ExecContext(t.Context(), fmt.Sprintf("DO RELEASE_LOCK('lockstep_n%d')", len(c.members)-1))
	require.NoError(t, err)
	older, _ := c.members[0].probe(t).On(last.Connection)
	require.True(t, older.Legacy)
	yielding[0].directory.SetLeader(last.Connection)
	yielding[0].probe(t)
	yielding[0].probe(t)
	require.Len(t, c.legacyHolders(t), LegacySlots, "an older leader sees as many as it can")
	last.probe(t)
	last.probe(t)
}
