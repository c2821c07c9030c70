package undo

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

var (
	seeds     = flag.Int("seeds", 4, "how many seeds TestSeeds runs on each flavor")
	firstSeed = flag.Int("first-seed", 0, "the first seed of TestSeeds; seed 0 has every column type")
)

// obstacle is something that must be refused.
type obstacle struct {
	name   string
	reason Reason
	// only is "mariadb" or "mysql" if the other flavor lacks it.
	only string
	// schema runs on both servers, and work on the former primary. Semicolons separate statements.
	schema, work string
}

const (
	plain  = "CREATE TABLE o (id INT PRIMARY KEY, v INT, b BLOB); INSERT INTO o VALUES (1,1,'b')"
	parent = plain + "; CREATE TABLE child (id INT PRIMARY KEY, o INT, FOREIGN KEY (o) REFERENCES o (id) %s); INSERT INTO child VALUES (1,1)"
	// largeWithoutKey has 100,000 rows.
	largeWithoutKey = "CREATE TABLE digit (n INT PRIMARY KEY); INSERT INTO digit VALUES (0),(1),(2),(3),(4),(5),(6),(7),(8),(9); " +
		"CREATE TABLE o (v INT); INSERT INTO o SELECT a.n FROM digit a, digit b, digit c, digit d, digit e; ANALYZE TABLE o"
)

var obstacles = []obstacle{
	{"alter", DDL, "", plain, "ALTER TABLE o ADD w INT"},
	{"truncate", DDL, "", plain, "TRUNCATE o"},
	{"create from select", DDL, "mariadb", plain, "CREATE TABLE copy SELECT * FROM o"},
	{"atomic create from select", Statement, "mysql", plain, "CREATE TABLE copy SELECT * FROM o"},
	{"statement", Statement, "", plain, "SET binlog_format=STATEMENT; UPDATE o SET v=2"},
	{"variable", Statement, "", plain, "SET binlog_format=STATEMENT, @v=2; UPDATE o SET v=@v"},
	{"xa", XA, "", plain, "XA START 'x'; UPDATE o SET v=2; XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'"},
	{"minimal image", PartialImage, "", plain, "SET binlog_row_image=MINIMAL; UPDATE o SET v=2"},
	{"image without blobs", PartialImage, "", plain, "SET binlog_row_image=NOBLOB; DELETE FROM o"},
	{"partial json", PartialJSON, "mysql", "CREATE TABLE o (id INT PRIMARY KEY, j JSON); INSERT INTO o VALUES (1,JSON_ARRAY(1,REPEAT('x',99)))",
		"SET binlog_row_value_options=PARTIAL_JSON; UPDATE o SET j=JSON_SET(j,'$[0]',2)"},
	{"myisam", NotTransactional, "", "CREATE TABLE o (id INT PRIMARY KEY) ENGINE=MyISAM", "INSERT INTO o VALUES (1)"},
	{"memory", NotTransactional, "", "CREATE TABLE o (id INT PRIMARY KEY) ENGINE=MEMORY", "INSERT INTO o VALUES (1)"},
	{"partitioned myisam", NotTransactional, "mariadb", "CREATE TABLE o (id INT PRIMARY KEY) ENGINE=MyISAM PARTITION BY HASH (id)", "INSERT INTO o VALUES (1)"},
	{"statistics", DDL, "", plain, "ANALYZE TABLE o"},
	{"logged temporary table", DDL, "mariadb", plain, "SET binlog_format=MIXED; CREATE TEMPORARY TABLE scratch (n INT); DROP TEMPORARY TABLE scratch"},
	{"xa in one phase", XA, "mysql", plain, "XA START 'x'; UPDATE o SET v=2; XA END 'x'; XA COMMIT 'x' ONE PHASE"},
	{"only a hash key", Definition, "mariadb", "CREATE TABLE o (b BLOB NOT NULL, UNIQUE (b))", "INSERT INTO o VALUES ('b')"},
	{"aria", NotTransactional, "mariadb", "CREATE TABLE o (id INT PRIMARY KEY) ENGINE=Aria", "INSERT INTO o VALUES (1)"},
	{"versioned", Versioned, "mariadb", "CREATE TABLE o (id INT PRIMARY KEY) WITH SYSTEM VERSIONING", "INSERT INTO o VALUES (1)"},
	{"sequence", Sequence, "mariadb", "CREATE SEQUENCE o NOCACHE", "DO NEXTVAL(o)"},
	{"system table", SystemTable, "", "DO 0", "INSERT INTO mysql.time_zone (Use_leap_seconds) VALUES ('N')"},
	{"many changes in a large table without a key", NoKey, "", largeWithoutKey, "DELETE FROM o LIMIT 2000"},
	{"compressed column", ColumnType, "mariadb", "CREATE TABLE o (id INT PRIMARY KEY, b BLOB COMPRESSED)", "INSERT INTO o VALUES (1,'b')"},
	{"document id", ColumnType, "", "CREATE TABLE o (FTS_DOC_ID BIGINT UNSIGNED PRIMARY KEY)", "INSERT INTO o VALUES (1)"},
	{"hash key", Definition, "mariadb", "CREATE TABLE o (id INT PRIMARY KEY, b BLOB, UNIQUE (b))", "INSERT INTO o VALUES (1,'b')"},
	{"functional index", Definition, "mysql", "CREATE TABLE o (id INT PRIMARY KEY, v INT, KEY ((v+1)))", "INSERT INTO o VALUES (1,1)"},
	{"added column", Definition, "", plain, "UPDATE o SET v=2; SET sql_log_bin=0; ALTER TABLE o ADD w INT"},
	{"altered column", Definition, "", plain, "UPDATE o SET v=2; SET sql_log_bin=0; ALTER TABLE o MODIFY v BIGINT"},
	{"dropped table", Definition, "", plain, "UPDATE o SET v=2; SET sql_log_bin=0; DROP TABLE o"},
}

func (r *rig) obstacles() []obstacle {
	return slices.DeleteFunc(slices.Clone(obstacles), func(o obstacle) bool { return o.only == r.pick("mysql", "mariadb") })
}

func statements(list string) []string { return strings.Split(list, "; ") }

// requireRefusal also checks that nothing changed.
func (r *rig) requireRefusal(want Reason) {
	file, before, history := r.save(), r.dump(r.former), r.history()
	_, err := Prepare(r.ctx(), r.login(r.former), file)
	var refusal *Refusal
	require.ErrorAs(suite.Safety(r), err, &refusal)
	require.Equal(r, want, refusal.Reason, refusal.Detail)
	require.Equal(suite.Safety(r), before, r.dump(r.former))
	require.Equal(suite.Safety(r), history, r.history())
}

// TestSeeds draws a schema and transactions. A fifth of the seeds add an obstacle, and all others must be undone.
func TestSeeds(t *testing.T) {
	onBothFlavors(t, func(r *rig) {
		outcomes := map[string]int{}
		for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
			if !r.run(fmt.Sprint(seed), func(r *rig) { r.runSeed(seed, outcomes) }) {
				break // the servers are in an unknown state
			}
		}
		r.Log(outcomes)
	})
}

func (r *rig) runSeed(seed int, outcomes map[string]int) {
	d := &drawing{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), mysql: r.mysql, recent: !strings.HasPrefix(r.former.MustQuery(r, "SELECT VERSION()"), "10.5")}
	draw := d.randomSchema
	if seed == 0 {
		draw = d.completeSchema
	}
	schema := append(draw(), "CREATE TABLE marker (id INT PRIMARY KEY)")
	work := slices.Concat(d.logSettings(), d.transactions(), []string{"INSERT INTO marker VALUES (1)"})
	if seed != 0 && d.chance(20) {
		o := r.obstacles()[d.IntN(len(r.obstacles()))]
		r.create(append(schema, statements(o.schema)...)...)
		r.exec(r.former, append(work, statements(o.work)...)...)
		r.requireRefusal(o.reason)
		r.rejoin()
		outcomes["refused: "+string(o.reason)]++
		return
	}

	r.create(schema...)
	original := r.dump(r.former)
	r.exec(r.former, work...)
	reversal, history := r.prepare(), r.history()
	r.requireListsFindWhatConditionsFind(reversal)
	require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
	r.requireListsFindWhatConditionsFind(reversal)
	require.Equal(suite.Safety(r), original, r.dump(r.former))
	require.Equal(suite.Safety(r), history, r.history(), "the reversal was logged")
	for _, t := range d.tables { // finds damaged indexes
		var ignored, verdict string
		require.NoError(r, r.former.Root().QueryRow("CHECK TABLE d."+t.name).Scan(&ignored, &ignored, &ignored, &verdict))
		require.Equal(suite.Safety(r), "OK", verdict)
	}

	r.exec(r.primary, d.transactions()...)
	r.rejoin()
	require.NoError(suite.Safety(r), r.compare(reversal))
	r.sync()
	require.Equal(suite.Safety(r), r.dump(r.primary), r.dump(r.former))
	outcomes["undone"]++
	outcomes["row changes undone"] += reversal.Rows
}
