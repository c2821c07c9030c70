package presence

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
)

// member is a monitor's connection to a real server.
type member struct {
	Peer
	conn      *sqlx.Conn
	directory *Directory
	// probes counts its round trips, and lookups is the cost of the last one.
	probes, lookups int
	// trusts is nil for a monitor that remembers no record.
	trusts func(connection uint64) bool
	// now is the time of its next probe, and took how long the server seems to need for it.
	now, took time.Duration
}

func join(t *testing.T, db *sqlx.DB, a Announcement) *member {
	t.Helper()
	conn, err := db.Connx(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	m := &member{Peer: Peer{Announcement: a}, conn: conn}
	require.NoError(t, conn.GetContext(t.Context(), &m.Connection, "SELECT CONNECTION_ID()"))
	m.directory = NewDirectory("lockstep", m.Connection, 0, new(Memory))
	m.probe(t)
	return m
}

func (m *member) probe(t *testing.T) Roster {
	t.Helper()
	statements := m.directory.Statements(m.Announcement, m.now)
	m.probes++
	m.lookups = strings.Count(statements, "IS_USED_LOCK")
	require.Less(t, m.lookups, m.lookupLimit(), "a long probe can time out and lose the locks")
	write, query, _ := strings.Cut(statements, "SELECT")
	if write != "" {
		_, err := m.conn.ExecContext(t.Context(), write)
		require.NoError(t, err)
	}
	row := m.conn.QueryRowxContext(t.Context(), "SELECT"+query)
	columns, err := row.Columns()
	require.NoError(t, err)
	cells, targets := make([]*string, len(columns)), make([]any, len(columns))
	for i := range cells {
		targets[i] = &cells[i]
	}
	require.NoError(t, row.Scan(targets...))
	require.NoError(t, m.directory.Read(&sqlrows.Table{Columns: columns, Rows: [][]*string{cells}}, m.took))
	if m.trusts != nil {
		m.directory.Remember(m.trusts)
	}
	return m.directory.Roster()
}

func (m *member) lookupLimit() int {
	if len(m.directory.entries) < pageSlots {
		return 1000 + (1+m.directory.slots.pages)*pageSlots // the last few of a crowd can be on the last page
	}
	return 3000
}

// discover probes until the roster is complete.
func (m *member) discover(t *testing.T) []Peer {
	t.Helper()
	for range MaxMonitors {
		if r := m.probe(t); !r.Incomplete {
			return r.Peers
		}
	}
	require.Fail(t, "the roster stays incomplete")
	return nil
}

func TestDirectory(t *testing.T)        { testDirectory(t, "") }
func TestDirectoryOnMySQL(t *testing.T) { testDirectory(t, testdb.MySQL) }

func testDirectory(t *testing.T, version string) {
	t.Helper()
	db, err := sqlx.Open("mysql", testdb.New(t, testdb.Options{Version: version}).DSN(testdb.MonitorUser))
	require.NoError(t, err)
	t.Cleanup(func() { _ = db.Close() })

	reader := join(t, db, Announcement{Instance: 1, Name: "reader"})
	var last *member
	var want []Peer
	for i := 1; i < pageSlots; i++ {
		last = join(t, db, Announcement{Instance: uint32(i + 1), Name: fmt.Sprintf("%0*d", 4*i, i), Version: "v1", Flags: Operates})
		want = append(want, last.Peer)
	}
	require.Equal(t, want, reader.discover(t))
	var holder uint64
	require.NoError(t, reader.conn.GetContext(t.Context(), &holder, fmt.Sprintf("SELECT IS_USED_LOCK('lockstep_c%d_a')", last.Connection)))
	require.Equal(t, last.Connection, holder, "release 0.11.0 reads this lock")

	for _, release := range []string{"", "v1", strings.Repeat("9", maxVersion)} {
		for length := range maxName + 1 {
			last.Name, last.Version, last.Flags = strings.Repeat("n", length), release, last.Flags^AutoFailover
			last.probe(t)
			want[len(want)-1] = last.Peer
			require.Equal(t, want, reader.discover(t))
		}
	}

	for _, faults := range []Faults{HookFailed, HookFailed | Unheard, ReloadFailed, 0} {
		last.Faults = faults
		last.probe(t)
		require.Contains(t, reader.discover(t), last.Peer)
		require.NotContains(t, reader.directory.Statements(reader.Announcement, 0), "_e0'", "they are read only after a change")
	}

	for _, status := range []Status{
		{Known: true, Carries: true, Phase: Soon, Connections: 1}, {Known: true, Phase: Hold, Drain: true, Connections: 40000},
		{Known: true, Maintenance: true}, {Known: true, Carries: true, Leaving: true},
	} {
		last.Status = status
		last.probe(t)
		require.Contains(t, reader.discover(t), last.Peer)
		var phase Phase
		require.NoError(t, reader.conn.GetContext(t.Context(), &phase, "SELECT "+PhaseExpression("lockstep", "lockstep_n15")))
		require.Equal(t, status.Phase, phase)
	}

	_, err = last.conn.ExecContext(t.Context(), "DO "+MarkRouter("lockstep"))
	require.NoError(t, err)
	var routers []uint64
	require.NoError(t, reader.conn.SelectContext(t.Context(), &routers, ListActiveRouters("lockstep", time.Hour)))
	require.Equal(t, []uint64{last.Connection}, routers)

	names := locks.Names{Marker: "lockstep", Server: "lockstep_n15"}
	for _, timing := range []Timing{{time.Millisecond, 1500 * time.Millisecond, locks.MaxWaitTimeout}, {time.Second, 2 * time.Second, 5 * time.Second}, {}} {
		last.Timing = timing
		last.probe(t)
		var digits string
		require.NoError(t, reader.conn.GetContext(t.Context(), &digits, TimingQuery(names, last.Connection)))
		read, known := ParseTiming(digits)
		require.Equal(t, timing, read)
		require.Equal(t, timing != Timing{}, known)
	}

	testReach(t, reader, last)

	const operatesBit = 2
	last.Flags = 0
	last.probe(t)
	_, err = reader.conn.ExecContext(t.Context(), "DO GET_LOCK("+reader.directory.bitLock(last.Connection, operatesBit)+",0)")
	require.NoError(t, err)
	require.Contains(t, reader.discover(t), last.Peer, "a lock of another connection must not count")
}

func testReach(t *testing.T, reader, writer *member) {
	t.Helper()
	plain, sound := writer.Peer, Reach([]Path{SameHost, 0, 0})
	read := func(announced Reach) Peer {
		writer.Reach = announced
		writer.probe(t)
		reader.probe(t)
		p, _ := reader.probe(t).On(writer.Connection)
		return p
	}
	broken := Reach([]Path{SameHost, MonitorFails, ReplicaFails | BadCertificate})
	require.Equal(t, plain, read(broken), "what an older version reads is unchanged")
	reader.Reach = sound
	require.Equal(t, broken, read(broken).Reach)
	require.Empty(t, read(sound).Reach, "sound paths are not read")
	reader.Reach = broken
	require.Equal(t, sound, read(sound).Reach, "where a monitor runs matters once any has a broken path")
	reader.List, writer.List = "a", "b"
	require.Empty(t, read(broken).Reach, "its positions are those of another list")
	reader.List, writer.List, reader.Reach, writer.Reach = "", "", "", ""
}
