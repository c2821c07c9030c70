package integration

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

var promiseSeeds = flag.String("seeds", "1-6", "seeds of TestGreenMeansFailover, like 7 or 1-100,250")

// TestGreenMeansFailover checks the readiness verdict against what happens. If a cluster is
// reported ready, the failure of its primary must end with a writable primary that has every
// acknowledged row; with asynchronous replication, every row that any replica received.
func TestGreenMeansFailover(t *testing.T) {
	t.Parallel()
	const late = "true green, outage over twice the forecast"
	var mu sync.Mutex
	results := map[string][]uint64{}
	t.Cleanup(func() {
		for _, kind := range []string{"true green", "false green", "true red", "needless red", late} {
			slices.Sort(results[kind])
			t.Logf("%s: %d %v", kind, len(results[kind]), results[kind])
		}
	})
	for _, seed := range parseSeeds(t, *promiseSeeds) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			d := drawCluster(seed)
			w := drawWork(seed, len(d.servers))
			t.Log(d, w)
			x := newCrashTrial(t, d, w)
			ready, verdict := x.verdict()
			x.fail()
			kind, broken := "needless red", "true red"
			if ready {
				kind, broken = "true green", "false green"
			}
			outage, err := x.outcome(ready)
			if err != nil {
				kind = broken
			}
			mu.Lock()
			defer mu.Unlock()
			results[kind] = append(results[kind], seed)
			if ready && err == nil && outage > 2*x.forecast {
				results[late] = append(results[late], seed)
			}
			t.Logf("seed %d: %s | %v | %v | %s | outage %.1fs, forecast %.1fs | %v", seed, kind, d, w, verdict, outage.Seconds(), x.forecast.Seconds(), err)
			if ready {
				require.NotErrorIs(suite.Safety(t), err, errLacks)
				require.NoError(t, err)
			}
		})
	}
}

func parseSeeds(t *testing.T, list string) (seeds []uint64) {
	t.Helper()
	for part := range strings.SplitSeq(list, ",") {
		ends := strings.SplitN(part, "-", 2)
		first, errFirst := strconv.ParseUint(ends[0], 10, 63)
		last, errLast := strconv.ParseUint(ends[len(ends)-1], 10, 63)
		require.True(t, errFirst == nil && errLast == nil && first <= last, "-seeds has %q: use 7 or 1-100,250", part)
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// crashTrial is a drawn cluster with its daemons and clients.
type crashTrial struct {
	t       *testing.T
	drawn   *drawnCluster
	work    drawnWork
	cluster *testdb.Cluster
	link    *link
	daemon  *binaries.Daemon
	writers []*testdb.Writer
	// endWriters interrupts all writers, and endWork the background work.
	endWriters, endWork []func()

	history  map[string][]int64 // by table, the rows written before the daemon started
	received []string           // the replicas' received positions just before the failure
	forecast time.Duration      // of the outage, for the drawn failure
	failedAt time.Time
}

func newCrashTrial(t *testing.T, d *drawnCluster, w drawnWork) *crashTrial {
	t.Helper()
	x := &crashTrial{t: t, drawn: d, work: w, history: map[string][]int64{}}
	x.cluster, x.link = d.start(t)
	for _, table := range promisedTables[:2] {
		x.writers = append(x.writers, x.write(table, 1, 100*time.Millisecond))
	}
	x.write("scratch.sessions", 1, 100*time.Millisecond) // what shared filters drop
	x.awaitWrites()
	for _, table := range promisedTables {
		x.history[table] = x.ids(x.cluster.Primary(), table)
	}
	tree := binaries.Current(t)
	x.daemon = tree.Start(t, d.config(x.cluster, "m1"))
	v, ok := x.await(waitLimit(0), func(v monitor.View) bool { return v.Monitor.Role == election.Primary })
	require.True(t, ok, "the daemon does not lead: %+v", v)
	if d.monitors == 2 {
		tree.Start(t, d.config(x.cluster, "m2"))
	}
	t.Cleanup(x.stopWork)
	if w.start(x, x.cluster.Servers[w.replica]); w.aged {
		time.Sleep(workAge)
	}
	if w.restart {
		x.daemon.Stop()
		x.daemon = tree.Start(t, d.config(x.cluster, "m1"))
	}
	return x
}

func (x *crashTrial) write(table string, clients int, every time.Duration) *testdb.Writer {
	ctx, cancel := context.WithCancel(x.t.Context())
	w := testdb.StartWriter(ctx, func() (string, bool) { return x.cluster.Primary().Addr(), true },
		testdb.WriterOptions{Table: table, Clients: clients, Every: every, Timeout: time.Minute})
	end := func() { cancel(); w.Stop() }
	x.t.Cleanup(end)
	x.endWriters = append(x.endWriters, end)
	return w
}

func (x *crashTrial) awaitWrites() {
	for _, w := range x.writers {
		ctx, cancel := context.WithTimeout(x.t.Context(), waitLimit(0))
		require.NoError(x.t, w.WaitAcked(ctx, 1), "the cluster takes no writes before the crash")
		cancel()
	}
}

// ids returns the rows of a table, and none if the server lacks the table.
func (x *crashTrial) ids(s *testdb.Server, table string) (ids []int64) {
	if err := s.Root().SelectContext(x.t.Context(), &ids, "SELECT id FROM "+table); err != nil {
		require.ErrorContains(x.t, err, "Error 1146")
	}
	return ids
}

func (x *crashTrial) await(limit time.Duration, ok func(monitor.View) bool) (v monitor.View, reached bool) {
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); time.Sleep(200 * time.Millisecond) {
		if body, err := x.daemon.Get(x.t.Context(), "/v1/clusters/main"); err == nil {
			v = monitor.View{}
			require.NoError(x.t, json.Unmarshal(body, &v))
			if ok(v) {
				return v, true
			}
		}
	}
	return v, false
}

// verdict asks the view, check and status. An operator may rely on any one, so one green counts.
func (x *crashTrial) verdict() (ready bool, text string) {
	ctl := binaries.Current(x.t).Ctl()
	check := binaries.Run(x.t, ctl, "check", "--config", x.daemon.Config, "--timeout", "1m")
	var codes []string
	v, ok := x.await(waitLimit(0), func(v monitor.View) bool {
		codes = nil
		for _, b := range v.Readiness.Blockers {
			require.NotEmpty(x.t, b.Remedy, "%+v", b)
			codes = append(codes, b.Code)
		}
		// On a busy machine, a server that misses a probe makes the verdict red for a moment.
		steady := !slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool {
			return slices.Contains(s.State, "Down")
		})
		return steady && !slices.Contains(codes, "not_checked")
	})
	require.True(x.t, ok, "no verdict: %+v", v)
	status := binaries.Run(x.t, ctl, "status", "--server", x.daemon.URL, "--timeout", "1m")
	x.t.Logf("%+v\n%s%s", v.Readiness, status.Stdout, check.Stdout)
	if x.forecast = time.Duration(v.Readiness.CrashOutageMS) * time.Millisecond; x.work.failure == frozenPrimary {
		x.forecast = time.Duration(v.Readiness.HangOutageMS) * time.Millisecond
	}
	text = fmt.Sprintf("blockers %v, check exits with %d, status with %d", codes, check.Code, status.Code)
	return v.Readiness.Ready || check.Code == 0 || status.Code == 0, text
}

// fail makes the primary fail while the clients write.
func (x *crashTrial) fail() {
	x.awaitWrites()
	x.link.set(linkDrop)
	time.Sleep(300 * time.Millisecond) // a few commits that one replica misses
	column := "Gtid_IO_Pos"
	if x.drawn.mysql {
		column = "Retrieved_Gtid_Set"
	}
	for _, s := range x.cluster.Replicas() {
		x.received = append(x.received, x.drawn.status(x.t, s, column))
	}
	x.failedAt = time.Now()
	switch primary := x.cluster.Primary(); x.work.failure {
	case killedPrimary:
		require.NoError(x.t, primary.Kill())
	case frozenPrimary:
		require.NoError(x.t, primary.Freeze())
	case stoppedPrimary:
		// A shutdown can wait for acknowledgements. Then it is killed, as by a service manager.
		ctx, cancel := context.WithTimeout(x.t.Context(), 10*time.Second)
		defer cancel()
		if err := primary.Stop(ctx); err != nil {
			x.t.Log(err)
		}
	}
	if x.work.failure != frozenPrimary {
		x.link.set(linkReset)
	}
	for _, end := range x.endWriters {
		end()
	}
}

// outcome returns the time from the failure to the next commit, and how the promise was broken, or nil.
func (x *crashTrial) outcome(ready bool) (outage time.Duration, err error) {
	// A red verdict cannot fail the test, so it is not worth a long wait.
	limit := slowStatement
	if ready {
		limit = 90 * time.Second
	}
	v, _ := x.await(limit, func(v monitor.View) bool { return otherThan("s1")(v) || (!ready && x.hopeless(v)) })
	if !otherThan("s1")(v) {
		return 0, fmt.Errorf("no primary after %v: %s; %s", time.Since(x.failedAt).Round(time.Second), v.Reason, v.Operations.Pending)
	}
	primary := byName(x.t, x.cluster, v.Primary.Name)
	err = x.commit(primary, limit)
	outage = time.Since(x.failedAt)
	if x.stopWork(); err == nil {
		err = x.complete(primary)
	}
	if err != nil {
		return outage, fmt.Errorf("%s was promoted, but %w", primary.Name(), err)
	}
	return outage, nil
}

// hopeless reports whether every wait for a failover has passed, and the monitor has not started one.
func (x *crashTrial) hopeless(v monitor.View) bool {
	t := v.Monitor.Timing
	waits := time.Duration(max(t.FailoverWorstMS, t.SilentAfterMS, v.Readiness.HangOutageMS)+t.SettleMS) * time.Millisecond
	tally := v.Monitor.Majority
	noQuorum := tally.Mode == election.MajorityOfAll && tally.Total-serverOf(x.t, v, "s1").Votes < tally.Needed
	return noQuorum || (v.Operations.Running == nil && v.Monitor.Primary && time.Since(x.failedAt) > waits)
}

// commit writes a row as an application does, which connects again while it is refused.
func (x *crashTrial) commit(primary *testdb.Server, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(x.t.Context(), limit)
	defer cancel()
	db, err := sql.Open("mysql", primary.DSN(testdb.AppUser))
	require.NoError(x.t, err)
	defer db.Close()
	for id := 1; ; id++ {
		if _, err = db.ExecContext(ctx, fmt.Sprintf("INSERT INTO app.probe (id) VALUES (%d)", id)); err == nil {
			return nil
		}
		if time.Sleep(200 * time.Millisecond); ctx.Err() != nil {
			return fmt.Errorf("does not commit: %w", err)
		}
	}
}

// errLacks means that the new primary has lost data.
var errLacks = errors.New("lacks")

// complete compares the new primary with the history, the other replicas and the clients' records.
func (x *crashTrial) complete(primary *testdb.Server) error {
	replicas, received := x.cluster.Replicas(), x.received
	if x.drawn.semiSync {
		replicas, received = nil, nil // a replica may have rows that were never acknowledged
	}
	for _, table := range promisedTables {
		want, have := x.history[table], x.ids(primary, table)
		for _, s := range replicas {
			want = append(want, x.ids(s, table)...)
		}
		if i := slices.IndexFunc(want, func(id int64) bool { return !slices.Contains(have, id) }); i >= 0 {
			return fmt.Errorf("%w row %d of %s", errLacks, want[i], table)
		}
	}
	for _, w := range x.writers {
		lost, _, _, err := w.Check(x.t.Context(), primary)
		require.NoError(suite.Safety(x.t), err)
		if x.drawn.semiSync && len(lost) > 0 {
			return fmt.Errorf("%w the acknowledged rows %v", errLacks, lost)
		}
	}
	for _, position := range received {
		has, err := primary.HasGTID(x.t.Context(), position)
		require.NoError(x.t, err)
		if !has {
			return fmt.Errorf("%w what a replica had received: %s", errLacks, position)
		}
	}
	return nil
}
