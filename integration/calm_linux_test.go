package integration

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const (
	// longJob outlasts two write probes and the notice after which the ports would close.
	longJob = 9 * time.Second
	// shortStall is the longest that the manual promises to ride out.
	shortStall = 5 * time.Second
)

func longUpdate(d time.Duration) string {
	return fmt.Sprintf("UPDATE app.job SET v=v+1+SLEEP(%.0f)", d.Seconds())
}

func longSelect(table string, d time.Duration) string {
	return fmt.Sprintf("SELECT SLEEP(%.0f) FROM %s LIMIT 1", d.Seconds(), table)
}

func TestHarmlessDisturbances(t *testing.T) {
	suite.Extended(t)
	onLoadedClusters(t, func(t *testing.T, l *loaded) {
		l.Primary().MustExec(t, "CREATE TABLE app.job (id INT PRIMARY KEY, v INT)", "INSERT INTO app.job VALUES (1,0)")
		for _, d := range []struct {
			name string
			run  func(*testing.T, *loaded)
		}{
			{"dumps", dumpBesideLongQueries},
			{"backup", backUpBesideLongQueries},
			{"LOCK TABLES", lockTables},
			{"ALTER TABLE", alterBehindAReport},
			{"flush of the probe's table", flushProbeTable},
			{"printed remedies", followLockRemedies},
			{"stalls", stallBriefly},
		} {
			before := l.failedWrites()
			require.True(t, t.Run(d.name, func(t *testing.T) {
				d.run(t, l)
				for _, w := range l.writers {
					require.NoError(t, w.WaitAcked(t.Context(), 100))
				}
				require.Equal(t, before, l.failedWrites(), "a client was disconnected")
				l.requireUndisturbed(t)
			}))
		}
	})
}

func (l *loaded) requireUndisturbed(t *testing.T) {
	t.Helper()
	require.True(t, offers("s1")(l.await(t, "no fault", noFaults)))
	history := binaries.Run(t, binaries.Current(t).Ctl(), "--server", l.daemon.URL, "history")
	require.Zero(t, history.Code, history.Stderr)
	require.NotContains(t, history.Stdout, "failover")
}

func (l *loaded) failedWrites() (n int) {
	for _, w := range l.writers {
		r := w.Snapshot()
		n += r.Refused + r.Unknown
	}
	return n
}

// beside runs a function once a long statement has begun, and requires that the statement succeeds.
func (l *loaded) beside(t *testing.T, statement string, do func()) {
	t.Helper()
	id, wait := l.background(t, statement)
	l.awaitState(t, id, "sleep")
	do()
	require.NoError(t, wait())
}

// requestLock takes a global read lock as soon as it can, and releases it.
func (l *loaded) requestLock(t *testing.T) (id uint64, wait func() error) {
	t.Helper()
	return l.background(t, readLock, "UNLOCK TABLES")
}

func dumpBesideLongQueries(t *testing.T, l *loaded) {
	for _, job := range []string{longUpdate(longJob), longSelect("app.job", longJob)} {
		l.beside(t, job, func() {
			runProgram(t, testdb.Program(t, "mariadb-dump", "mariadb-client"), "--no-defaults", "--user=root",
				"--socket="+l.Primary().Socket(), "--lock-all-tables", "--databases", "app", "lockstep")
		})
	}
	l.beside(t, longUpdate(longJob), func() { // on MySQL, the dump's FLUSH TABLES has waited for the job instead
		_, wait := l.requestLock(t)
		require.NoError(t, wait())
	})
}

func backUpBesideLongQueries(t *testing.T, l *loaded) {
	p, target := l.Primary(), filepath.Join(t.TempDir(), "backup")
	if p.MySQL() {
		p.MustExec(t, "INSTALL PLUGIN clone SONAME 'mysql_clone.so'")
	}
	l.beside(t, longSelect("app.job", longJob), func() {
		l.beside(t, longUpdate(longJob), func() {
			if p.MySQL() {
				p.MustExec(t, "CLONE LOCAL DATA DIRECTORY '"+target+"'")
				return
			}
			runProgram(t, backupProgram(t), "--no-defaults", "--backup", "--user=root", "--socket="+p.Socket(), "--target-dir="+target)
		})
	})
}

// lockTables stops all clients, so that the binary log does not excuse the failed probes.
func lockTables(t *testing.T, l *loaded) {
	for _, tables := range []string{"app.first WRITE, app.second WRITE", "app.first READ, app.second READ, lockstep.heartbeat READ"} {
		id, unlocked := l.background(t, "LOCK TABLES "+tables, fmt.Sprintf("DO SLEEP(%.0f)", longJob.Seconds()), "UNLOCK TABLES")
		l.awaitState(t, id, "sleep")
		require.NoError(t, unlocked())
	}
}

// alterBehindAReport has the clients queue behind the ALTER TABLE, and a lock request behind both.
func alterBehindAReport(t *testing.T, l *loaded) {
	l.beside(t, longSelect("app.first", longJob+2*time.Second), func() {
		id, altered := l.background(t, "ALTER TABLE app.first ADD INDEX (written_at), ALGORITHM=COPY")
		l.awaitState(t, id, "metadata lock")
		_, granted := l.requestLock(t)
		require.NoError(t, altered())
		require.NoError(t, granted())
	})
}

func flushProbeTable(t *testing.T, l *loaded) {
	l.beside(t, longSelect("app.first, app.second, lockstep.heartbeat", longJob), func() {
		l.Primary().MustExec(t, "FLUSH LOCAL TABLES")
	})
}

var printedKill = regexp.MustCompile(`KILL (SOFT )?QUERY \d+`)

// followLockRemedies runs the first statement that the fault prints, which must be enough for the job's table to take writes.
func followLockRemedies(t *testing.T, l *loaded) {
	jobs := map[string]string{"UPDATE": longUpdate(time.Hour)}
	if l.Primary().MySQL() { // MariaDB's request does not wait for reads
		jobs["SELECT"] = longSelect("app.job", time.Hour)
	}
	for verb, statement := range jobs {
		job, jobEnded := l.background(t, statement)
		l.awaitState(t, job, "sleep")
		request, requestEnded := l.requestLock(t)
		f, _ := faultOf(l.await(t, "the request is named", hasFault("writes_locked", "s1")), "writes_locked", "s1")
		const names = `READ LOCK of root@\S+ \(connection %d\).* the %s of root@\S+ \(connection %d\)`
		require.Regexp(t, fmt.Sprintf(names, request, verb, job), f.Text)
		kills := printedKill.FindAllString(f.Remedy, -1)
		require.Len(t, kills, 2)

		l.Primary().MustExec(t, kills[0])
		require.Equal(t, verb == "SELECT", requestEnded() == nil, "the request survives only if the job has to go first")
		l.Primary().MustExec(t, "INSERT INTO app.first (id) SELECT MIN(id)-1 FROM app.first")
		require.Equal(t, "1", l.Primary().MustQuery(t, "SELECT COUNT(*) FROM app.job"))
		if verb == "UPDATE" {
			l.Primary().MustExec(t, kills[1])
		}
		_ = jobEnded() // an interrupted SLEEP may also just return
		l.await(t, "no fault", noFaults)
	}
}

func stallBriefly(t *testing.T, l *loaded) {
	for _, kind := range []string{syncStall, writeStall} {
		for _, requestsLock := range []bool{false, true} {
			resume, granted := l.stall(t, kind), func() error { return nil }
			time.AfterFunc(shortStall, resume)
			if requestsLock {
				granted = l.requestLockBehindCommits(t)
			}
			time.Sleep(shortStall)
			require.NoError(t, granted())
			require.NoError(t, l.writers[0].WaitAcked(t.Context(), 400))
		}
	}
}

// requestLockBehindCommits requests nothing if the stall has stopped all writes before their commit, as it rarely does. The
// monitor could not tell those from long statements.
func (l *loaded) requestLockBehindCommits(t *testing.T) (wait func() error) {
	t.Helper()
	session := mustConnect(t, l.Primary(), testdb.RootUser)
	defer session.close()
	commits := func(thread processlist.Thread) bool {
		return strings.HasSuffix(strings.ToLower(thread.State), "commit")
	}
	for range 10 {
		time.Sleep(100 * time.Millisecond)
		if slices.ContainsFunc(processlist.Threads(*session.mustTable(processlist.Show)), commits) {
			_, wait = l.requestLock(t)
			return wait
		}
	}
	t.Log("no commit is stuck, so no lock is requested")
	return func() error { return nil }
}

// Without clients, no commit shows that the storage has recovered.
func TestBackupBeginsDuringAShortStall(t *testing.T) {
	suite.Extended(t)
	onLoadedClusters(t, func(t *testing.T, l *loaded) {
		for _, w := range l.writers {
			w.Stop()
		}
		time.AfterFunc(shortStall, l.stall(t, syncStall))
		_, unlocked := l.background(t, "DO SLEEP(1.5)", readLock, fmt.Sprintf("DO SLEEP(%.0f)", longJob.Seconds()), "UNLOCK TABLES")
		require.NoError(t, unlocked())
		l.requireUndisturbed(t)
	})
}

func TestLastingStallIsFailedOver(t *testing.T) {
	suite.Extended(t)
	for _, kind := range []string{syncStall, writeStall} {
		for _, requestsLock := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/lock=%t", kind, requestsLock), func(t *testing.T) {
				onLoadedClusters(t, func(t *testing.T, l *loaded) { stallForGood(t, l, kind, requestsLock) })
			})
		}
	}
}

func stallForGood(t *testing.T, l *loaded, kind string, requestsLock bool) {
	t.Helper()
	began := time.Now()
	l.stall(t, kind)
	if requestsLock {
		l.requestLockBehindCommits(t)
	}
	v := l.await(t, "another primary", otherThan("s1"))
	t.Logf("replaced after %v", time.Since(began).Round(100*time.Millisecond))
	for _, w := range l.writers {
		require.NoError(t, w.WaitAcked(t.Context(), 100))
		w.Stop()
		nothingLost(t, w, byName(t, l.Cluster, v.Primary.Name))
	}
}
