package integration

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// tpccSchema is a small TPC-C. As there, history has no key. Table search is a MyISAM index, as in MediaWiki.
var tpccSchema = []string{
	"CREATE TABLE app.digit (n INT PRIMARY KEY)", "INSERT INTO app.digit VALUES (0),(1),(2),(3),(4),(5),(6),(7),(8),(9)",
	"CREATE TABLE app.district (id INT PRIMARY KEY, ytd DECIMAL(12,2) NOT NULL, next_order INT NOT NULL)",
	"CREATE TABLE app.customer (district INT, id INT, balance DECIMAL(12,2) NOT NULL, data TEXT, PRIMARY KEY (district, id), " +
		"FOREIGN KEY (district) REFERENCES app.district (id))",
	"CREATE TABLE app.history (district INT, customer INT, paid DATETIME, amount DECIMAL(6,2), rate FLOAT, note VARCHAR(24), " +
		"FOREIGN KEY (district, customer) REFERENCES app.customer (district, id))",
	"CREATE TABLE app.stock (item INT PRIMARY KEY, quantity INT NOT NULL)",
	"CREATE TABLE app.orders (district INT, id INT, token BIGINT NOT NULL UNIQUE, entered TIMESTAMP(6) NULL, carrier INT, PRIMARY KEY (district, id))",
	"CREATE TABLE app.new_orders (district INT, id INT, PRIMARY KEY (district, id), FOREIGN KEY (district, id) REFERENCES app.orders (district, id))",
	"CREATE TABLE app.order_line (district INT, id INT, item INT, delivered DATETIME, PRIMARY KEY (district, id, item), " +
		"FOREIGN KEY (district, id) REFERENCES app.orders (district, id))",
	"CREATE TABLE app.search (token BIGINT PRIMARY KEY, words TEXT, FULLTEXT (words)) ENGINE=MyISAM",
	"INSERT INTO app.district SELECT n, 0, 1 FROM app.digit",
	"INSERT INTO app.customer SELECT a.n, b.n, 0, '' FROM app.digit a, app.digit b",
	"INSERT INTO app.stock SELECT 10*a.n+b.n, 0 FROM app.digit a, app.digit b",
}

var tpccTables = []string{"district", "customer", "history", "stock", "orders", "new_orders", "order_line", "search"}

// tpcc is the application. It remembers the orders that it was told had committed.
type tpcc struct {
	tokens    atomic.Int64
	mu        sync.Mutex
	confirmed []int64
}

// tpccClients are the connections to one server. Each ends at its first error.
type tpccClients struct {
	commits atomic.Int64
	// indexing is whether table search is written; indexer is held meanwhile.
	indexing bool
	indexer  sync.Mutex
	stopped  atomic.Bool
	running  sync.WaitGroup
}

// connect bypasses the write port, which would close the connections to a frozen primary before it had read them.
// Each transaction is one packet, so that the server runs it to its commit when it wakes up.
func (s *tpcc) connect(t *testing.T, server *testdb.Server) *tpccClients {
	t.Helper()
	cfg, err := mysql.ParseDSN(server.DSN(testdb.AppUser))
	require.NoError(t, err)
	cfg.MultiStatements, cfg.DBName, cfg.ReadTimeout, cfg.Logger = true, "app", 0, &mysql.NopLogger{}
	db, err := sql.Open("mysql", cfg.FormatDSN())
	require.NoError(t, err)
	c := &tpccClients{indexing: true}
	t.Cleanup(func() { c.stop(); _ = db.Close() })
	for i := range tpccDistricts + 1 {
		conn, err := db.Conn(t.Context())
		require.NoError(t, err)
		random := rand.New(rand.NewPCG(uint64(s.tokens.Add(1)), 0))
		run := func(statements string) error {
			_, err := conn.ExecContext(t.Context(), statements)
			return err
		}
		require.NoError(t, run("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")) // without gap locks, the clients cannot deadlock
		next := func() error { return s.transact(run, random, i) }
		if i == tpccDistricts {
			next = func() error { return c.index(run, s.tokens.Add(1)) }
		}
		c.running.Go(func() {
			defer conn.Close()
			for !c.stopped.Load() && next() == nil {
				c.commits.Add(1)
				time.Sleep(time.Duration(random.IntN(500)) * time.Millisecond) // lets the replicas keep up on a small machine
			}
		})
	}
	return c
}

// tpccDistricts is the number of clients that run transactions. Each has a district of its own.
const tpccDistricts = 5

func (s *tpcc) transact(run func(string) error, random *rand.Rand, district int) error {
	switch kind := random.IntN(10); {
	case kind < 4: // new order
		token, item := s.tokens.Add(1), random.IntN(95)
		err := run(fmt.Sprintf(`BEGIN; SELECT next_order INTO @id FROM district WHERE id=%[1]d FOR UPDATE;
			UPDATE district SET next_order=@id+1 WHERE id=%[1]d;
			INSERT INTO orders VALUES (%[1]d, @id, %[2]d, NOW(6), NULL); INSERT INTO new_orders VALUES (%[1]d, @id);
			UPDATE stock SET quantity=quantity-1 WHERE item BETWEEN %[3]d AND %[3]d+2;
			INSERT INTO order_line SELECT %[1]d, @id, %[3]d+n, NULL FROM digit WHERE n<3; COMMIT`, district, token, item))
		if err == nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.confirmed = append(s.confirmed, token)
		}
		return err
	case kind < 9: // payment; its few values make equal rows in history common
		return run(fmt.Sprintf(`BEGIN; UPDATE district SET ytd=ytd+%[3]d WHERE id=%[1]d;
			UPDATE customer SET balance=balance-%[3]d, data=LEFT(CONCAT(NOW(6), data), 500) WHERE district=%[1]d AND id=%[2]d;
			INSERT INTO history VALUES (%[1]d, %[2]d, CURDATE(), %[3]d, 0.1, ELT(%[4]d, 'cash', 'CASH')); COMMIT`,
			district, random.IntN(3), 1+random.IntN(2), random.IntN(3)))
	}
	return run(fmt.Sprintf(`BEGIN; SELECT MIN(id) INTO @id FROM new_orders WHERE district=%[1]d;
		DELETE FROM new_orders WHERE district=%[1]d AND id=@id; UPDATE orders SET carrier=1 WHERE district=%[1]d AND id=@id;
		UPDATE order_line SET delivered=NOW() WHERE district=%[1]d AND id=@id; COMMIT`, district)) // delivery
}

func (c *tpccClients) index(run func(string) error, token int64) error {
	c.indexer.Lock()
	defer c.indexer.Unlock()
	if !c.indexing {
		return nil
	}
	return run(fmt.Sprintf("INSERT INTO search VALUES (%[1]d, 'order number%[1]d')", token))
}

// stopIndexing returns once no write to table search is under way.
func (c *tpccClients) stopIndexing() {
	c.indexer.Lock()
	defer c.indexer.Unlock()
	c.indexing = false
}

func (c *tpccClients) stop() {
	c.stopped.Store(true)
	c.running.Wait()
}

// requireIntact checks that the servers have the same rows, every confirmed order, and consistent sums.
func (s *tpcc) requireIntact(t testing.TB, servers []*testdb.Server) {
	t.Helper()
	t = suite.Safety(t)
	for _, table := range tpccTables {
		want := tpccRows(t, servers[0], table)
		require.NotEmpty(t, want, table)
		for _, server := range servers[1:] {
			require.Equal(t, want, tpccRows(t, server, table), "%s on %s", table, server.Name())
		}
	}
	var tokens []int64
	require.NoError(t, servers[0].Root().SelectContext(t.Context(), &tokens, "SELECT token FROM app.orders ORDER BY token"))
	for _, token := range s.confirmed {
		_, found := slices.BinarySearch(tokens, token)
		require.True(t, found, "the confirmed order %d is lost", token)
	}
	require.Equal(t, servers[0].MustQuery(t, "SELECT SUM(ytd) FROM app.district"), servers[0].MustQuery(t, "SELECT SUM(amount) FROM app.history"))
}

func tpccRows(t testing.TB, s *testdb.Server, table string) (all []string) {
	t.Helper()
	rows, err := s.Root().QueryxContext(t.Context(), "SELECT * FROM app."+table)
	require.NoError(t, err)
	defer rows.Close()
	for rows.Next() {
		row, err := rows.SliceScan()
		require.NoError(t, err)
		all = append(all, fmt.Sprintf("%q", row))
	}
	require.NoError(t, rows.Err())
	slices.Sort(all)
	return all
}
