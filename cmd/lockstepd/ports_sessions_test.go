package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

var sessionSeeds = flag.Uint64("session-seeds", 1, "how many seeds TestSessionsBehaveAsOnADirectConnection runs")

// identified returns a connection and its ID on the server.
func identified(t *testing.T, address string, options ...mysql.Option) (conn *sql.Conn, id uint32) {
	conn, err := connectTo(t, address, options...)
	require.NoError(t, err)
	require.NoError(t, conn.QueryRowContext(t.Context(), "SELECT CONNECTION_ID()").Scan(&id))
	return conn, id
}

func execute(t *testing.T, conn *sql.Conn, statements ...string) {
	t.Helper()
	for _, s := range statements {
		_, err := conn.ExecContext(t.Context(), s)
		require.NoError(t, err, s)
	}
}

// awaitSleep waits until a connection runs SLEEP.
func awaitSleep(t *testing.T, s *testdb.Server, id uint32) {
	eventually(t, "the statement runs", func() bool {
		var list []struct {
			ID    uint32         `db:"Id"`
			State sql.NullString `db:"State"`
		}
		_ = s.Root().Unsafe().SelectContext(t.Context(), &list, processlist.Show) // an error lists nothing
		for _, row := range list {
			if row.ID == id && row.State.String == "User sleep" {
				return true
			}
		}
		return false
	})
}

// visitor is a client on a host of its own, with its first connection.
type visitor struct {
	t       *testing.T
	address string
	host    byte
	tls     bool

	conn   *sql.Conn
	id     uint32
	server *testdb.Server
}

func (v *visitor) connect() (*sql.Conn, uint32) {
	return identified(v.t, v.address, func(cfg *mysql.Config) error {
		cfg.DialFunc = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, v.host)}}).DialContext
		if v.tls {
			cfg.TLSConfig = "skip-verify"
		}
		return nil
	})
}

// leave closes the connection, which its pool would keep.
func (v *visitor) leave() { _ = v.conn.Raw(func(any) error { return driver.ErrBadConn }) }

// ask returns a value, or the error in its place.
func (v *visitor) ask(conn *sql.Conn, query string) (value string) {
	if err := conn.QueryRowContext(v.t.Context(), query).Scan(&value); err != nil {
		return err.Error()
	}
	return value
}

// checks is a habit that runs some statements, and later a query that depends on them.
func checks(query string, statements ...string) habit {
	return func(v *visitor) func() string {
		execute(v.t, v.conn, statements...)
		return func() string { return v.ask(v.conn, query) }
	}
}

// habit begins some work, and returns the function that finishes it and describes the outcome.
type habit func(*visitor) (finish func() string)

var habits = map[string]habit{
	"temporary table": checks("SELECT SUM(i) FROM app.work", "CREATE TEMPORARY TABLE app.work (i INT)", "INSERT INTO app.work VALUES (20), (22)"),
	"variable":        checks("SELECT @kept", "SET @kept = 42"),
	"user lock":       checks("SELECT RELEASE_LOCK(@name)", "SET @name = UUID()", "DO GET_LOCK(@name, 0)"),
	"prepared":        checks("EXECUTE answer", "PREPARE answer FROM 'SELECT 42'"),
	"transaction":     checks("SELECT COUNT(*) FROM app.digits", "BEGIN"),
	"paused dump":     checks("SELECT SUM(d) FROM app.digits", "LOCK TABLES app.digits READ", "SELECT * FROM app.digits"),
	"slow dump": func(v *visitor) func() string {
		rows, err := v.conn.QueryContext(v.t.Context(), "SELECT REPEAT(CONCAT(a.d, b.d), 100000) FROM app.digits a, app.digits b") // 20 MB
		require.NoError(v.t, err)
		return func() string {
			defer rows.Close()
			var n, sum uint32
			for row := []byte(nil); rows.Next() && rows.Scan(&row) == nil; n++ {
				sum += crc32.ChecksumIEEE(row)
			}
			return fmt.Sprint(n, sum, rows.Err())
		}
	},
	"cancel": func(v *visitor) func() string {
		ended := make(chan string, 1)
		go func() { ended <- v.ask(v.conn, "SELECT SLEEP(3600)") }()
		awaitSleep(v.t, v.server, v.id)
		return func() string {
			second, _ := v.connect()
			defer second.Close()
			require.Equal(v.t, fmt.Sprint(v.server.ServerID()), v.ask(second, "SELECT @@server_id"), "the server of the cancel")
			execute(v.t, second, fmt.Sprint("KILL QUERY ", v.id))
			return <-ended
		}
	},
}

// visits runs every habit through a port and directly on the server that the port has chosen.
type visits struct {
	*rand.Rand
	t       *testing.T
	cluster *testdb.Cluster
	hosts   byte
}

func (vs *visits) arrive(address string, tls bool) *visitor {
	vs.hosts++
	v := &visitor{t: vs.t, address: address, host: 1 + vs.hosts, tls: tls}
	v.conn, v.id = v.connect()
	vs.t.Cleanup(v.leave)
	id := v.ask(v.conn, "SELECT @@server_id")
	v.server = vs.cluster.Servers[slices.IndexFunc(vs.cluster.Servers, func(s *testdb.Server) bool { return fmt.Sprint(s.ServerID()) == id })]
	return v
}

// begin returns the function that compares the outcomes.
func (vs *visits) begin(port string) (compare func()) {
	names := slices.Sorted(maps.Keys(habits))
	vs.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	var comparisons []func()
	for _, name := range names {
		for range 2 { // one for each replica
			forwarded := vs.arrive(port, vs.IntN(2) == 0)
			direct := vs.arrive(forwarded.server.Addr(), forwarded.tls)
			got, want := habits[name](forwarded), habits[name](direct)
			comparisons = append(comparisons, func() {
				require.Equal(suite.Safety(vs.t), want(), got(), "%s on %s, TLS %v", name, forwarded.server.Name(), forwarded.tls)
				for _, v := range []*visitor{direct, forwarded} {
					require.Equal(vs.t, fmt.Sprint(v.id), v.ask(v.conn, "SELECT CONNECTION_ID()"), name)
					v.leave()
				}
			})
		}
	}
	return func() {
		for _, c := range comparisons {
			c()
		}
	}
}

// shiftLoad leaves many connections on one replica only.
func (vs *visits) shiftLoad(port string) {
	var favoured *testdb.Server
	for range 16 + vs.IntN(16) {
		v := vs.arrive(port, false)
		if favoured == nil {
			favoured = v.server
		}
		if v.server != favoured {
			defer v.leave()
		}
	}
}

func TestSessionsBehaveAsOnADirectConnection(t *testing.T)        { testSessions(t, "") }
func TestSessionsBehaveAsOnADirectConnectionOnMySQL(t *testing.T) { testSessions(t, testdb.MySQL) }

// A switchover vacates the write port's server, so its sessions finish before that.
func testSessions(t *testing.T, version string) {
	suite.Extended(t)
	t.Parallel()
	const pause = 7 * time.Second // in which a port could take the sessions for idle
	cert, key := testcert.Write(t, t.TempDir(), 1)
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{Server: testdb.Options{Version: version, Operate: true, ExtraArgs: []string{
		"--ssl-cert=" + cert, "--ssl-key=" + key, "--net-write-timeout=3600", "--max-connections=300",
	}}})
	c.Primary().MustExec(t, "CREATE TABLE app.digits (d INT PRIMARY KEY)", "INSERT INTO app.digits VALUES (0),(1),(2),(3),(4),(5),(6),(7),(8),(9)",
		"GRANT ALL ON app.* TO "+testdb.AppUser)
	require.NoError(t, c.WaitSync(t.Context()))
	d := startPatientPorts(t, c, fmt.Sprintf("replication_user = %q\nreplication_password = %q", testdb.ReplUser, testdb.ReplPassword))
	m := d.monitors()[0]
	settled := func() (replicas []string) {
		eventually(t, "a primary and two replicas", func() bool {
			v := m.View()
			replicas = nil
			for _, s := range v.Servers {
				if replica.FromLabels(s.State).Healthy() {
					replicas = append(replicas, s.Name)
				}
			}
			return v.Monitor.Role == election.Primary && v.Primary != nil && v.Operations.Running == nil && len(replicas) == 2
		})
		return replicas
	}
	for seed := range *sessionSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			vs := &visits{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, cluster: c}
			successor := settled()[vs.IntN(2)]
			writers, readers := vs.begin(d.write), vs.begin(d.read)
			vs.shiftLoad(d.read)
			time.Sleep(pause)
			writers()

			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := m.Command(ctx, monitor.Command{Action: monitor.ActSwitchover, Server: successor})
			require.NoError(t, err)
			eventually(t, "the switchover", func() bool { p := m.View().Primary; return p != nil && p.Name == successor })
			settled()
			time.Sleep(pause)
			readers()
		})
	}
}
