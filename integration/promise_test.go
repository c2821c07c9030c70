package integration

import (
	"context"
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
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

var promiseSeeds = flag.String("seeds", "1-6", "seeds of TestGreenMeansFailover, like 7 or 1-100,250")

// TestGreenMeansFailover checks the readiness verdict against what happens. If a cluster is
// reported ready, killing its primary must end with a writable primary that has every
// acknowledged row; with asynchronous replication, every row that any replica received.
func TestGreenMeansFailover(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	results := map[string][]uint64{}
	t.Cleanup(func() {
		for _, kind := range []string{"true green", "false green", "true red", "needless red"} {
			slices.Sort(results[kind])
			t.Logf("%s: %d %v", kind, len(results[kind]), results[kind])
		}
	})
	for _, seed := range parseSeeds(t, *promiseSeeds) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			d := drawCluster(seed)
			t.Log(d)
			x := newCrashTrial(t, d)
			ready, verdict := x.verdict()
			x.crash()
			// A red verdict cannot fail the test, so it is not worth a long wait.
			limit, kept, broken := 25*time.Second, "needless red", "true red"
			if ready {
				limit, kept, broken = 90*time.Second, "true green", "false green"
			}
			kind, err := kept, x.outcome(limit)
			if err != nil {
				kind = broken
			}
			mu.Lock()
			defer mu.Unlock()
			results[kind] = append(results[kind], seed)
			t.Logf("seed %d: %s | %v | %s | %v", seed, kind, d, verdict, err)
			if ready {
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
	cluster *testdb.Cluster
	link    *link
	daemon  *binaries.Daemon
	writers []*testdb.Writer
	scratch *testdb.Writer // writes what shared filters drop

	history  map[string][]int64 // by table, the rows written before the daemon started
	received []string           // the replicas' received positions just before the crash
}

func newCrashTrial(t *testing.T, d *drawnCluster) *crashTrial {
	t.Helper()
	x := &crashTrial{t: t, drawn: d, history: map[string][]int64{}}
	x.cluster, x.link = d.start(t)
	for _, table := range promisedTables[:2] {
		x.writers = append(x.writers, x.write(x.cluster.Primary(), table))
	}
	x.scratch = x.write(x.cluster.Primary(), "scratch.sessions")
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
	return x
}

func (x *crashTrial) write(s *testdb.Server, table string) *testdb.Writer {
	w := testdb.StartWriter(x.t.Context(), func() (string, bool) { return s.Addr(), true },
		testdb.WriterOptions{Table: table, Every: 100 * time.Millisecond, Timeout: time.Minute})
	x.t.Cleanup(func() { w.Stop() })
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
		steady := v.Monitor.Role != election.Settling && !slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool {
			return slices.Contains(s.State, "Down")
		})
		return steady && !slices.Contains(codes, "not_checked")
	})
	require.True(x.t, ok, "no verdict: %+v", v)
	status := binaries.Run(x.t, ctl, "status", "--server", x.daemon.URL, "--timeout", "1m")
	x.t.Logf("%+v\n%s%s", v.Readiness, status.Stdout, check.Stdout)
	text = fmt.Sprintf("blockers %v, check exits with %d, status with %d", codes, check.Code, status.Code)
	return v.Readiness.Ready || check.Code == 0 || status.Code == 0, text
}

// crash kills the primary while the clients write.
func (x *crashTrial) crash() {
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
	require.NoError(x.t, x.cluster.Primary().Kill())
	x.link.set(linkReset)
	x.scratch.Stop()
	for _, w := range x.writers {
		w.Stop()
	}
}

// outcome returns how the promise was broken, or nil.
func (x *crashTrial) outcome(limit time.Duration) error {
	v, ok := x.await(limit, otherThan("s1"))
	if !ok {
		return fmt.Errorf("no primary after %v: %s; %s", limit, v.Reason, v.Operations.Pending)
	}
	primary := byName(x.t, x.cluster, v.Primary.Name)
	if err := x.complete(primary); err != nil {
		return fmt.Errorf("%s was promoted, but %w", primary.Name(), err)
	}
	ctx, cancel := context.WithTimeout(x.t.Context(), limit)
	defer cancel()
	if _, err := mustConnect(x.t, primary, testdb.AppUser).conn.ExecContext(ctx, "INSERT INTO app.writes (id) VALUES (-2)"); err != nil {
		return fmt.Errorf("%s was promoted, but does not commit: %w", primary.Name(), err)
	}
	return nil
}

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
			return fmt.Errorf("lacks row %d of %s", want[i], table)
		}
	}
	for _, w := range x.writers {
		lost, _, _, err := w.Check(x.t.Context(), primary)
		require.NoError(x.t, err)
		if x.drawn.semiSync && len(lost) > 0 {
			return fmt.Errorf("lacks the acknowledged rows %v", lost)
		}
	}
	for _, position := range received {
		has, err := primary.HasGTID(x.t.Context(), position)
		require.NoError(x.t, err)
		if !has {
			return errors.New("lacks what a replica had received: " + position)
		}
	}
	return nil
}
