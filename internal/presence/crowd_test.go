package presence

import (
	"fmt"
	"testing"
	"time"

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
	c.checkLeaderFirst(t)
	c.checkSharedReading(t)
	c.checkSlowServer(t)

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
	m.trusts = func(connection uint64) bool { return connection != c.members[0].Connection }
	peers := m.discover(t)
	probes := m.probes
	require.NotContains(t, m.directory.memory.peers, c.members[0].Instance, "its account is not trusted")
	require.Contains(t, m.directory.memory.peers, c.members[1].Instance)
	m.directory, m.probes = NewDirectory("lockstep", m.Connection, 0, m.directory.memory), 0
	require.Equal(t, peers, m.discover(t))
	require.Less(t, m.probes, probes/4)
}

// checkLeaderFirst requires that a new monitor says so until it has read the leader, and that this takes few probes.
func (c *crowd) checkLeaderFirst(t *testing.T) {
	t.Helper()
	m, leader := join(t, c.db, Announcement{}), c.members[len(c.members)-1].Connection
	m.directory, m.probes = NewDirectory("lockstep", m.Connection, 0, new(Memory)), 0
	m.directory.SetLeader(leader)
	for read := false; !read; {
		r := m.probe(t)
		_, read = r.On(leader)
		require.Equal(t, !read, r.LeaderUnread)
		require.LessOrEqual(t, m.probes, 3)
	}
}

// checkSharedReading requires that a monitor's connections to three servers divide the records among them.
func (c *crowd) checkSharedReading(t *testing.T) {
	t.Helper()
	alone := join(t, c.db, Announcement{})
	want := alone.discover(t)
	memory := new(Memory)
	var connections []*member
	for range 3 {
		m := join(t, c.db, Announcement{})
		m.directory, m.probes = NewDirectory("lockstep", m.Connection, 0, memory), 0
		connections = append(connections, m)
	}
	for incomplete := true; incomplete; {
		incomplete = false
		for _, m := range connections {
			incomplete = m.probe(t).Incomplete || incomplete
		}
		for _, m := range connections { // the probes of a tick run at the same time
			m.directory.Remember(func(uint64) bool { return true })
		}
		require.Less(t, connections[0].probes, alone.probes/2)
	}
	for _, m := range connections {
		require.Equal(t, want, m.directory.Roster().Peers)
	}
}

// checkSlowServer requires that a new secondary reads only the leader between its rests, and never takes that for all peers.
func (c *crowd) checkSlowServer(t *testing.T) {
	t.Helper()
	leader, m := c.members[0], join(t, c.db, Announcement{Instance: 1000, Name: "new"})
	leader.probe(t)
	m.took, m.directory.period = time.Second, 2*time.Second
	m.directory.SetLeader(leader.Connection)
	m.probe(t) // finds the slots
	for range 5 {
		r := m.probe(t)
		require.Equal(t, Roster{Peers: []Peer{leader.Peer}, Unread: len(c.members) - 1, Incomplete: true}, r)
	}
	require.Less(t, m.lookups, 300)

	rested := func() Roster {
		m.now += maxRestPeriods * m.directory.period
		return m.probe(t)
	}
	for len(rested().Peers) == 1 {
		require.Less(t, m.probes, 30, "a slow server must not stop the reading")
	}

	m.took = 40 * time.Millisecond
	known := len(rested().Peers)
	require.Greater(t, len(m.probe(t).Peers), known, "a distant server causes no rest")

	m.took = time.Second
	m.directory.SetLeader(m.Connection)
	require.Len(t, m.discover(t), len(c.members), "a leader does not rest")
	m.Announcement = Announcement{}
	m.probe(t)
}

// TestFewMonitorsBeyondAnEmptyPage leaves too few monitors for the hints to be used up. Release 0.11.0 finds them in the same way.
func TestFewMonitorsBeyondAnEmptyPage(t *testing.T) {
	db, err := sqlx.Open("mysql", testdb.New(t, testdb.Options{}).DSN(testdb.MonitorUser))
	require.NoError(t, err)
	t.Cleanup(func() { _ = db.Close() })
	c := &crowd{db: db}
	c.growTo(t, pageSlots+2)
	for _, m := range c.members[:pageSlots] {
		_, err := m.conn.ExecContext(t.Context(), "DO RELEASE_ALL_LOCKS()")
		require.NoError(t, err)
	}
	first, second := c.members[pageSlots], c.members[pageSlots+1]
	first.probe(t)
	first.probe(t)
	var hinted uint64
	require.NoError(t, db.GetContext(t.Context(), &hinted, "SELECT IS_USED_LOCK('lockstep_m0')"))
	require.Equal(t, first.Connection, hinted)
	require.Equal(t, []Peer{first.Peer, second.Peer}, join(t, db, Announcement{}).discover(t))
}
