package undo

import (
	"bytes"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestCases shares one pair of servers. Each case leaves them replicating.
func TestCases(t *testing.T) {
	suite.Extended(t)
	onBothFlavors(t, func(r *rig) {
		for _, o := range r.obstacles() {
			r.run("refuses "+o.name, func(r *rig) {
				r.create(statements(o.schema)...)
				defer r.rejoin()
				r.exec(r.former, statements(o.work)...)
				r.requireRefusal(o.reason)
			})
		}
		for name, test := range map[string]func(*rig){
			"undoes": undoes, "mismatch": mismatchChangesNothing, "one transaction": oneTransaction, "server": unfitServer,
			"damaged": damagedFile, "size": sizeLimits, "compare": compareFindsDifferences, "busy primary": compareWithBusyPrimary,
			"many rows": manyRows, "generated from the time zone": generatedFromTimeZone, "auto_increment": autoIncrement,
			"replication filters": replicationFilters, "end of the log": endOfTheLog, "locked table": lockedTable,
			"without a key": withoutKey, "large without a key": largeTableWithoutKey, "record": recordHasOnlyKeys,
			"predicted rows": predictedRows, "composite key": compositeKey, "file changed": changedFile, "long keys": longKeys,
			"stale statistics": staleStatistics, "renamed index": renamedIndex,
		} {
			r.run(name, test)
		}
	}, "--performance-schema=ON") // shows MySQL's replication filters
}

func undoes(r *rig) {
	cases := map[string][2]string{
		"foreign keys that do not cascade here": {fmt.Sprintf(parent, "ON DELETE CASCADE ON UPDATE CASCADE"),
			"UPDATE o SET v=2; INSERT INTO o VALUES (2,2,''); INSERT INTO child VALUES (2,2); DELETE FROM child WHERE id=1"},
		"foreign key order": {fmt.Sprintf(parent, ""), "UPDATE child SET id=5; DELETE FROM child; DELETE FROM o"},
		"keys that the collation equates": {"CREATE TABLE o (k VARCHAR(9) COLLATE utf8mb4_general_ci PRIMARY KEY); INSERT INTO o VALUES ('a'),('b')",
			"UPDATE o SET k='A' WHERE k='a'; DELETE FROM o WHERE k='b'; INSERT INTO o VALUES ('B '); UPDATE o SET k='ä' WHERE k='a'"},
		"shifted unique values": {"CREATE TABLE o (id INT PRIMARY KEY, u INT UNIQUE); INSERT INTO o VALUES (1,1),(2,2),(3,3)",
			"UPDATE o SET u=u+1 ORDER BY u DESC; UPDATE o SET id=id-1 ORDER BY id"},
		"zero in auto_increment": {"CREATE TABLE o (id INT AUTO_INCREMENT PRIMARY KEY); INSERT INTO o VALUES (0),(1)", "DELETE FROM o; INSERT INTO o VALUES (NULL)"},
		"full-text and spatial indexes": {"CREATE TABLE o (id INT PRIMARY KEY, t TEXT, p POINT NOT NULL, FULLTEXT (t), SPATIAL (p)); INSERT INTO o VALUES (1,'one',POINT(1,1)),(2,'two',POINT(2,2))",
			"UPDATE o SET t='other', p=POINT(3,3) WHERE id=1; DELETE FROM o WHERE id=2"},
		"rows that move between partitions": {"CREATE TABLE o (id INT PRIMARY KEY) PARTITION BY RANGE (id) SUBPARTITION BY HASH (id) SUBPARTITIONS 2 " +
			"(PARTITION a VALUES LESS THAN (10), PARTITION b VALUES LESS THAN MAXVALUE); INSERT INTO o VALUES (1),(2),(20)",
			"UPDATE o SET id=id+11 WHERE id<10; DELETE FROM o PARTITION (b) WHERE id=20"},
		"temporary table of the same name": {plain,
			"DELETE FROM o; CREATE TEMPORARY TABLE o (n INT); INSERT INTO o VALUES (1); DROP TEMPORARY TABLE o; INSERT INTO o (id) VALUES (2)"},
		"names that differ in case": {plain + "; CREATE TABLE O (k CHAR(1) PRIMARY KEY)", "UPDATE o SET v=2; INSERT INTO O VALUES ('k')"},
		"savepoint":                 {plain, "BEGIN; UPDATE o SET v=2; SAVEPOINT s; DELETE FROM o; ROLLBACK TO s; UPDATE o SET v=3; COMMIT"},
		"compressed table":          {"CREATE TABLE o (id INT PRIMARY KEY, t TEXT) ROW_FORMAT=COMPRESSED; INSERT INTO o VALUES (1,REPEAT('x',20000))", "DELETE FROM o"},
	}
	if r.mysql {
		cases["empty and tagged transactions"] = [2]string{plain, "SET gtid_next='11111111-1111-1111-1111-111111111111:t:1'; BEGIN; COMMIT; " +
			"SET gtid_next='AUTOMATIC:other'; DELETE FROM o"}
		cases["generated key"] = [2]string{"SET sql_generate_invisible_primary_key=1; CREATE TABLE o (v INT); INSERT INTO o VALUES (1),(2)",
			"UPDATE o SET v=5 WHERE v=1; DELETE FROM o WHERE v=2"}
		cases["json changed in place"] = [2]string{`CREATE TABLE o (id INT PRIMARY KEY, j JSON); INSERT INTO o VALUES (1,JSON_ARRAY('long text',REPEAT('x',70000)))`,
			"UPDATE o SET j=JSON_SET(j,'$[0]','a'); UPDATE o SET j=JSON_REMOVE(j,'$[0]')"}
	} else {
		cases["application-time period"] = [2]string{"CREATE TABLE o (id INT, v INT, s DATE, e DATE, PERIOD FOR p (s,e), PRIMARY KEY (id, p WITHOUT OVERLAPS)); " +
			"INSERT INTO o VALUES (1,1,'2020-01-01','2021-01-01')",
			"UPDATE o FOR PORTION OF p FROM '2020-03-01' TO '2020-06-01' SET v=2; DELETE FROM o FOR PORTION OF p FROM '2020-02-01' TO '2020-04-01'"}
		cases["several domains"] = [2]string{plain, "SET gtid_domain_id=7; UPDATE o SET v=2; SET gtid_domain_id=0; UPDATE o SET v=3; SET gtid_domain_id=8; DELETE FROM o"}
		cases["skip_replication"] = [2]string{plain, "SET skip_replication=1; DELETE FROM o"}
		cases["default from a sequence"] = [2]string{"CREATE SEQUENCE s NOCACHE; CREATE TABLE o (id INT PRIMARY KEY DEFAULT NEXTVAL(s)); INSERT INTO o VALUES ()", "DELETE FROM o"}
		cases["row that violates a check"] = [2]string{"CREATE TABLE o (id INT PRIMARY KEY CHECK (id>0)); SET check_constraint_checks=0; INSERT INTO o VALUES (0)", "DELETE FROM o"}
	}
	for name, c := range cases {
		r.run(name, func(r *rig) {
			r.create(statements(c[0])...)
			defer r.rejoin()
			original := r.dump(r.former)
			require.NotContains(r, fmt.Sprint(r.forecast().Irreversible), "d.o (")
			r.exec(r.former, statements(c[1])...)
			require.NoError(suite.Safety(r), r.prepare().Apply(r.ctx(), r.login(r.former)))
			require.Equal(suite.Safety(r), original, r.dump(r.former))
		})
	}
}

// The counter is not turned back, which leaves a gap and never a duplicate.
func autoIncrement(r *rig) {
	r.create("CREATE TABLE o (id INT AUTO_INCREMENT PRIMARY KEY)", "INSERT INTO o VALUES (1),(50)")
	defer r.rejoin()
	r.exec(r.former, "UPDATE o SET id=2 WHERE id=50", "INSERT INTO o VALUES (60)")
	require.NoError(suite.Safety(r), r.prepare().Apply(r.ctx(), r.login(r.former)))
	r.tamper("INSERT INTO o VALUES (NULL)")
	require.Equal(suite.Safety(r), "1,50,61", r.former.MustQuery(r, "SELECT GROUP_CONCAT(id ORDER BY id) FROM d.o"))
}

// A server keeps its filters while it is the primary. They must neither skip nor redirect the reversed rows.
func replicationFilters(r *rig) {
	filters := map[string][2]string{
		"ignore":  {"SET GLOBAL replicate_wild_ignore_table='d.%'", "SET GLOBAL replicate_wild_ignore_table=''"},
		"rewrite": {"SET GLOBAL replicate_rewrite_db='d->e'", "SET GLOBAL replicate_rewrite_db=''"},
	}
	if version, _ := topology.ParseVersion(r.former.MustQuery(r, "SELECT VERSION()")); !version.AtLeast(10, 11, 0) {
		delete(filters, "rewrite") // not a variable
	}
	if r.mysql {
		filters = map[string][2]string{
			"ignore":  {"CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE=('d.%')", "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE=()"},
			"rewrite": {"CHANGE REPLICATION FILTER REPLICATE_REWRITE_DB=((d,e))", "CHANGE REPLICATION FILTER REPLICATE_REWRITE_DB=()"},
		}
	}
	for _, name := range []string{"rewrite", "ignore"} { // a rewrite rule that was cleared is no obstacle
		filter, ok := filters[name]
		if !ok {
			continue
		}
		r.run(name, func(r *rig) {
			r.create(statements(plain)...)
			defer r.rejoin()
			original := r.dump(r.former)
			r.exec(r.former, filter[0], "DELETE FROM o")
			defer r.former.MustExec(r, filter[1])
			if name == "rewrite" {
				r.requireRefusal(Setting)
				return
			}
			require.NoError(suite.Safety(r), r.prepare().Apply(r.ctx(), r.login(r.former)))
			require.Equal(suite.Safety(r), original, r.dump(r.former))
		})
	}
}

// The save skips the start of the log if that is provably safe, and finds the same transactions from any position.
func endOfTheLog(r *rig) {
	r.create(statements(plain)...)
	defer r.rejoin()
	r.exec(r.former, "UPDATE o SET v=2")
	r.shared = r.history() // as if it had been the primary
	original, shared := r.dump(r.former), r.logEnd()
	r.exec(r.former, "UPDATE o SET v=3")
	late := r.logEnd()
	r.exec(r.former, "DELETE FROM o")
	beyond := r.logEnd()
	beyond.Offset += 1000
	for _, r.replicated = range []topology.LogPosition{late, beyond, {File: late.File, Offset: shared.Offset + 1}, {File: "other.1", Offset: 9}, shared} {
		reversal := r.prepare()
		require.Equal(suite.Safety(r), 2, reversal.Transactions, r.replicated)
		const endOffset = 13 // the server clears it in the format description unless it sends the whole file
		require.Equal(r, r.replicated == shared, binary.LittleEndian.Uint32(reversal.format.description[endOffset:]) == 0, r.replicated)
	}
	require.NoError(suite.Safety(r), r.prepare().Apply(r.ctx(), r.login(r.former)))
	require.Equal(suite.Safety(r), original, r.dump(r.former))
}

func TestEncryptedBinaryLog(t *testing.T) {
	suite.Extended(t)
	keys := filepath.Join(t.TempDir(), "keys")
	require.NoError(t, os.WriteFile(keys, []byte("1;"+strings.Repeat("ab", 32)), 0o600))
	r := newRig(t, "", "--plugin-load-add=file_key_management", "--file-key-management-filename="+keys, "--encrypt-binlog")
	endOfTheLog(r)
}

// MySQL would restore the row with another value.
func generatedFromTimeZone(r *rig) {
	r.create("CREATE TABLE o (id INT PRIMARY KEY, t TIMESTAMP NULL, h DATETIME AS (t) STORED)", "INSERT INTO o (id,t) VALUES (1,'2020-01-01')")
	defer r.rejoin()
	want := r.dump(r.former)
	r.exec(r.former, "DELETE FROM o")
	if err := r.prepare().Apply(r.ctx(), r.login(r.former)); err != nil {
		require.ErrorContains(r, err, "cannot be restored exactly")
		want = nil
	}
	require.Equal(suite.Safety(r), want, r.dump(r.former))
}

var manyRowCount = flag.Int("rows", 3*listRows+1, "how many row changes TestCases/*/many_rows undoes; it logs the durations")

func manyRows(r *rig) {
	r.create("CREATE TABLE o (id INT PRIMARY KEY, v INT, pad CHAR(100))", "SET @@"+r.pick("max_recursive_iterations", "cte_max_recursion_depth")+"=1000000",
		fmt.Sprintf("INSERT INTO o WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i+1 FROM n WHERE i<%d) SELECT i, 0, REPEAT('x',100) FROM n", *manyRowCount))
	r.exec(r.former, "UPDATE o SET v=1")
	start := time.Now()
	reversal := r.prepare()
	prepared := time.Now()
	require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
	applied := time.Now()
	r.rejoin()
	require.NoError(suite.Safety(r), r.compare(reversal))
	r.Logf("save and prepare %s, apply %s, rejoin and compare %s", prepared.Sub(start), applied.Sub(prepared), time.Since(applied))
	require.Equal(suite.Safety(r), "0", r.former.MustQuery(r, "SELECT SUM(v) FROM d.o"))
	r.requireListsFindWhatConditionsFind(reversal)
}

// Row 1 is updated, 2 deleted, 3 inserted, and 4 left alone.
const (
	subtle = "CREATE TABLE o (id INT PRIMARY KEY, v INT UNIQUE, s VARCHAR(9) COLLATE utf8mb4_general_ci DEFAULT 'a', f FLOAT DEFAULT 1, " +
		"e ENUM('','x') DEFAULT '', n TEXT, hidden INT DEFAULT 0 INVISIBLE); INSERT INTO o (id,v) VALUES (1,1),(2,2),(4,4); " +
		"CREATE TABLE first (id INT PRIMARY KEY)"
	subtleWork = "INSERT INTO first VALUES (1); UPDATE o SET v=10 WHERE id=1; DELETE FROM o WHERE id=2; INSERT INTO o (id,v) VALUES (3,3)"
)

var subtleChanges = []string{"s='A'", "s='a '", "f=1.0000001", "e='invalid'", "n=''", "hidden=1"}

// tamper changes rows of the former primary without logging.
func (r *rig) tamper(statement string) {
	r.exec(r.former, r.pick("DO 0", "SET GLOBAL super_read_only=0"), "SET sql_log_bin=0", statement, r.pick("DO 0", "SET GLOBAL super_read_only=1"))
}

func mismatchChangesNothing(r *rig) {
	changes := []string{"DELETE FROM o WHERE id=1", "DELETE FROM o WHERE id=3", "INSERT INTO o (id) VALUES (2)", "UPDATE o SET v=2 WHERE id=4", "UPDATE o SET v=0 WHERE id=3"}
	for _, set := range subtleChanges {
		changes = append(changes, "UPDATE o SET "+set+" WHERE id=1")
	}
	for _, change := range changes {
		r.run(change, func(r *rig) {
			r.create(statements(subtle)...)
			defer r.rejoin()
			r.exec(r.former, statements(subtleWork)...)
			reversal := r.prepare()
			r.tamper(change)
			before := r.dump(r.former)
			var mismatch *Mismatch
			require.ErrorAs(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)), &mismatch)
			require.Equal(r, "`d`.`o`", mismatch.Table)
			require.Equal(suite.Safety(r), before, r.dump(r.former))
			require.Equal(suite.Safety(r), "1", r.former.MustQuery(r, r.pick("SELECT @@read_only+0", "SELECT @@super_read_only")))
		})
	}
}

func oneTransaction(r *rig) {
	r.create(append(statements(subtle), "CREATE DATABASE IF NOT EXISTS lockstep", "CREATE TABLE lockstep.marker (id INT PRIMARY KEY)")...)
	defer r.rejoin()
	original := r.dump(r.former)
	r.exec(r.former, statements(subtleWork)...)
	reversal, changed, history := r.prepare(), r.dump(r.former), r.history()
	require.Equal(suite.Safety(r), []any{4, 4, []string{"`d`.`first`", "`d`.`o`"}},
		[]any{reversal.Transactions, reversal.Rows, reversal.Tables})

	const mark = "INSERT INTO lockstep.marker VALUES (1)"
	require.ErrorContains(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former), mark, mark), "Duplicate")
	require.Equal(suite.Safety(r), changed, r.dump(r.former))
	require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former), mark))
	require.Equal(suite.Safety(r), "1", r.former.MustQuery(r, "SELECT COUNT(*) FROM lockstep.marker"))
	require.Equal(suite.Safety(r), history, r.history())

	var mismatch *Mismatch
	require.ErrorAs(suite.Safety(r), r.prepare().Apply(r.ctx(), r.login(r.former)), &mismatch, "a second monitor starts again")
	require.Equal(suite.Safety(r), original, r.dump(r.former))
}

// A backup's FLUSH TABLES keeps a table from being opened in the same way, until the stuck commits have ended.
func lockedTable(r *rig) {
	r.create(statements(plain)...)
	defer r.rejoin()
	r.exec(r.former, "DELETE FROM o")
	file := r.save()
	r.former.MustExec(r, "SET GLOBAL read_only=0")
	locker, err := r.former.Root().Conn(r.ctx())
	require.NoError(r, err)
	defer func() {
		_, _ = locker.ExecContext(r.ctx(), "UNLOCK TABLES")
		_ = locker.Close()
	}()
	_, err = locker.ExecContext(r.ctx(), "LOCK TABLES d.o WRITE")
	require.NoError(r, err)
	_, err = Prepare(r.ctx(), r.login(r.former), file)
	require.NoError(r, err)
}

func unfitServer(r *rig) {
	r.create(statements(plain)...)
	defer r.rejoin()
	r.exec(r.former, "DELETE FROM o")
	reversal := r.prepare()
	refusedWith := func(change, restore string, want Reason) {
		r.tamper(change)
		defer r.tamper(restore)
		r.requireRefusal(want)
	}
	for privilege, want := range map[string]Reason{r.pick("BINLOG REPLAY", "BINLOG_ADMIN"): Privilege, "SELECT": Definition, "PROCESS": Privilege} {
		refusedWith("REVOKE "+privilege+" ON *.* FROM "+testdb.MonitorUser, "GRANT "+privilege+" ON *.* TO "+testdb.MonitorUser, want)
	}
	if !r.mysql {
		refusedWith("SET GLOBAL slave_exec_mode=IDEMPOTENT", "SET GLOBAL slave_exec_mode=STRICT", Setting)
		refusedWith("SET GLOBAL slave_run_triggers_for_rbr=YES", "SET GLOBAL slave_run_triggers_for_rbr=NO", Setting)
	}
	r.former.MustExec(r, "SET GLOBAL read_only=0")
	require.ErrorContains(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)), "not read-only")
}

func damagedFile(r *rig) {
	r.create(statements(plain)...)
	defer r.rejoin()
	r.exec(r.former, "UPDATE o SET v=2")
	file, err := os.ReadFile(r.save())
	require.NoError(r, err)
	decode := func(file []byte) (*savedLog, error) { return decode(bytes.NewReader(file), int64(len(file))) }
	saved, err := decode(file)
	require.NoError(r, err)
	for i := range file {
		_, err := decode(file[:i])
		require.ErrorIs(r, err, errDamaged, "cut at %d", i)
		if i >= len(saved.format.description)+4 {
			file[i] ^= 0x10
			_, err = decode(file)
			require.Error(r, err, "changed at %d", i)
			file[i] ^= 0x10
		}
	}
}

// The rows are read again after the file has been checked.
func changedFile(r *rig) {
	r.create(statements(plain)...)
	defer r.rejoin()
	r.exec(r.former, "UPDATE o SET b='original'", "DELETE FROM o")
	reversal := r.prepare()
	file, err := os.ReadFile(reversal.path)
	require.NoError(r, err)
	for _, changed := range [][]byte{bytes.ReplaceAll(file, []byte("original"), []byte("tampered")), file[:len(file)/2]} {
		require.NoError(r, os.WriteFile(reversal.path, changed, 0o600))
		require.ErrorIs(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)), errDamaged)
		require.Empty(suite.Safety(r), r.dump(r.former))
	}
}

func sizeLimits(r *rig) {
	compress := r.pick("SET GLOBAL log_bin_compress=1", "SET binlog_transaction_compression=1")
	const schema = "CREATE TABLE o (id INT PRIMARY KEY, v INT, b LONGBLOB); INSERT INTO o VALUES (1,0,REPEAT('x',1<<20))"
	for name, work := range map[string][]string{
		"after decompression": slices.Concat([]string{compress, "BEGIN"}, slices.Repeat([]string{"UPDATE o SET v=v+1"}, MaxBytes>>21), []string{"COMMIT"}),
		"rows": {"SET @@" + r.pick("max_recursive_iterations", "cte_max_recursion_depth") + "=1000000",
			fmt.Sprintf("INSERT INTO o (id) WITH RECURSIVE n AS (SELECT 0 AS i UNION ALL SELECT i+1 FROM n WHERE i<%d) SELECT i+2 FROM n", MaxRows)},
		"packet": {"DELETE FROM o", "SET GLOBAL max_allowed_packet=2097152"},
	} {
		r.run(name, func(r *rig) {
			r.create(statements(schema)...)
			defer r.rejoin()
			defer r.former.MustExec(r, r.pick("SET GLOBAL log_bin_compress=0", "DO 0"), "SET GLOBAL max_allowed_packet=DEFAULT")
			r.exec(r.former, work...)
			_, err := Prepare(r.ctx(), r.login(r.former), r.save())
			var refusal *Refusal
			require.ErrorAs(r, err, &refusal)
			require.Equal(r, TooLarge, refusal.Reason)
		})
	}
}

// undone returns the reversal of subtleWork, applied.
func (r *rig) undone() *Reversal {
	r.create(statements(subtle)...)
	r.exec(r.former, statements(subtleWork)...)
	reversal := r.prepare()
	require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
	return reversal
}

func compareFindsDifferences(r *rig) {
	reversal := r.undone()
	r.exec(r.primary, "ALTER TABLE o ADD later INT")
	ctx, cancel := context.WithTimeout(r.ctx(), time.Second)
	defer cancel()
	require.Error(suite.Safety(r), r.touched(reversal).Compare(ctx, r.login(r.former), r.login(r.primary)), "it does not replicate")
	require.Error(r, ctx.Err(), "it did not wait")
	r.rejoin()
	r.sync()
	require.NoError(suite.Safety(r), r.compare(reversal))

	changes := []string{"DELETE FROM o WHERE id=2", "INSERT INTO o (id) VALUES (3)"}
	for _, set := range subtleChanges {
		changes = append(changes, "UPDATE o SET "+set+" WHERE id=1")
	}
	for _, change := range changes {
		r.tamper(change)
		var mismatch *Mismatch
		require.ErrorAs(suite.Safety(r), r.compare(reversal), &mismatch, change)
		r.tamper("DELETE FROM o")
		r.tamper("INSERT INTO o (id,v) VALUES (1,1),(2,2),(4,4)")
		require.NoError(suite.Safety(r), r.compare(reversal))
	}

	r.exec(r.primary, "ALTER TABLE o MODIFY id BIGINT, ADD note TEXT")
	require.NoError(suite.Safety(r), r.compare(reversal))
	r.tamper("UPDATE o SET note='' WHERE id=1")
	require.ErrorAs(suite.Safety(r), r.compare(reversal), new(*Mismatch), "an altered table is still compared")
	r.exec(r.primary, "SET sql_log_bin=0", "ALTER TABLE o MODIFY id CHAR(9)")
	require.ErrorContains(suite.Safety(r), r.compare(reversal), "cannot be compared")
	r.exec(r.primary, "ALTER TABLE o MODIFY id CHAR(9)")
	require.NoError(suite.Safety(r), r.compare(reversal))
	r.exec(r.primary, "SET sql_log_bin=0", "DROP TABLE o")
	require.ErrorContains(suite.Safety(r), r.compare(reversal), "does not have it")
	r.exec(r.primary, "DROP TABLE IF EXISTS o")
	require.NoError(suite.Safety(r), r.compare(reversal))
}

// One row never rests, and another keeps returning to an earlier state.
func compareWithBusyPrimary(r *rig) {
	reversal := r.undone()
	r.rejoin()
	ctx, stop := context.WithCancel(r.ctx())
	var writers errgroup.Group
	for _, work := range []string{"UPDATE d.o SET hidden=hidden+1 WHERE id=1", "INSERT INTO d.o (id) VALUES (3); DELETE FROM d.o WHERE id=3"} {
		writers.Go(func() error {
			for ctx.Err() == nil {
				if err := r.primary.Exec(r.Context(), statements(work)...); err != nil {
					return err
				}
				time.Sleep(time.Millisecond) // lets the replica keep up
			}
			return nil
		})
	}
	defer func() {
		stop()
		require.NoError(r, writers.Wait())
	}()
	for range 15 {
		require.NoError(suite.Safety(r), r.compare(reversal))
	}
	r.tamper("UPDATE o SET s='A' WHERE id=2")
	var mismatch *Mismatch
	require.ErrorAs(suite.Safety(r), r.compare(reversal), &mismatch)
}
