package store

import (
	"context"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/stubfleet"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

var upsertedRow = regexp.MustCompile(`\('shop', '([^']*)', '([^']*)', (\d+),`)

// tableRig is a primary monitor of three servers that keep the rows which it writes.
type tableRig struct {
	stubfleet.Fleet
	t      *testing.T
	st     *Store
	s      *snapshot.Snapshot
	tables map[string]map[string]row
	// written are the servers that the last tick has written to.
	written []string
}

func newTableRig(t *testing.T, flavor topology.Flavor) *tableRig {
	t.Helper()
	r := &tableRig{t: t, s: snapshottest.New(election.Primary), tables: map[string]map[string]row{}}
	r.s.Election.Tally.Mode = election.None
	for i := range r.s.Servers {
		sv := &r.s.Servers[i]
		sv.Flavor, sv.StartTime, r.tables[sv.Name] = flavor, 1, map[string]row{}
	}
	r.takeOver()
	require.Len(t, r.tick(), 3, "the first rows")
	return r
}

// takeOver replaces the monitor with one that knows only the tables.
func (r *tableRig) takeOver() {
	e := snapshottest.Env()
	e.Policy.ReplicationUser = "repl"
	r.st = New(e)
	r.read()
	for i := range r.s.Servers {
		r.st.Annotate(&r.s.Servers[i])
	}
}

func (r *tableRig) executor() *executor.Executor {
	return executor.New(executor.NewFleet(r), r.s, r.st.env.Clock, nil)
}

func (r *tableRig) read() {
	r.st.Invalidate()
	r.st.Read(r.t.Context(), r.executor(), false)
}

// tick writes what is due, both before and after a read, and returns where.
func (r *tableRig) tick() []string {
	r.written = nil
	for range 2 {
		r.st.RetryWrite()
		r.st.Write(r.t.Context(), r.executor(), time.Second)
		r.read()
	}
	return r.written
}

func (r *tableRig) Do(_ context.Context, actions []backend.Action) (out []backend.Outcome) {
	for _, a := range actions {
		if a.Kind == backend.Aside {
			r.written = append(r.written, a.Server)
		}
		for _, m := range upsertedRow.FindAllStringSubmatch(a.SQL, -1) {
			version, err := strconv.ParseUint(m[3], 10, 64)
			require.NoError(r.t, err)
			r.tables[a.Server][m[1]] = row{value: m[2], version: version}
		}
		table := sqlrows.Table{Columns: []string{"name", "value", "version", "age"}}
		for name, held := range r.tables[a.Server] {
			age := new("0")
			if name == statetable.StampName {
				age = nil
			}
			table.Rows = append(table.Rows, []*string{&name, &held.value, new(strconv.FormatUint(held.version, 10)), age})
		}
		out = append(out, backend.Outcome{Result: backend.Done, Tables: []sqlrows.Table{table}})
	}
	return out
}

var allServers = []string{"s1", "s2", "s3"}

func TestHandoffSparesMySQLReplicas(t *testing.T) {
	for flavor, want := range map[topology.Flavor][]string{topology.MySQL: {"s1"}, topology.MariaDB: allServers} {
		r := newTableRig(t, flavor)
		r.st.Handoff.Record("s1")
		require.Equal(t, want, r.tick(), flavor)
		r.takeOver()
		require.Equal(t, "s1", r.st.State().Handoff.Server)
		r.st.Handoff.clear()
		require.Equal(t, want, r.tick(), flavor)
		require.Empty(t, r.st.Unwritten(r.s, ""))
		require.Empty(t, r.st.Caveat(r.s))
	}
}

func TestHandoffThatHasReachedAReplicaIsClearedThere(t *testing.T) {
	r := newTableRig(t, topology.MySQL)
	r.st.Handoff.Record("s1")
	r.st.Pause.Set(true)
	require.Equal(t, allServers, r.tick())
	r.takeOver()
	r.st.Handoff.clear()
	require.Equal(t, allServers, r.tick())
	require.JSONEq(t, `{"server":"","settle_ms":0}`, r.tables["s2"][statetable.HandoffName].value)
}

func TestPromotedReplicaGetsTheOptionalRows(t *testing.T) {
	r := newTableRig(t, topology.MySQL)
	r.st.Handoff.Record("s1")
	r.tick()
	r.s.Servers[1].ReadOnly = topology.No
	require.Equal(t, []string{"s2"}, r.tick())
	require.Equal(t, r.tables["s1"]["runs"], r.tables["s2"]["runs"])
}

func TestReplicaWithoutRunsGetsThem(t *testing.T) {
	r := newTableRig(t, topology.MySQL)
	r.st.Pause.Set(true) // a table without any row would be left to the dump that fills it
	r.tick()
	delete(r.tables["s3"], "runs")
	r.read()
	require.Equal(t, []string{"s3"}, r.tick())
}

func TestRepeatedSettingIsNotWritten(t *testing.T) {
	r := newTableRig(t, topology.MySQL)
	r.st.Pause.Set(false)
	r.st.Overrides.Set("s2", Override{})
	require.Empty(t, r.tick(), "a missing row has these values")

	for name, c := range map[string]struct {
		set      func()
		repeated []string
	}{
		"pause":  {func() { r.st.Pause.Set(true) }, allServers},
		"drain":  {func() { r.st.Overrides.Set("s2", Override{Drain: new(true)}) }, nil},
		"limits": {func() { r.st.Overrides.Set("s3", Override{Maintenance: new(true), Terms: Terms{ForMS: 5000}}) }, allServers},
	} {
		c.set()
		require.Equal(t, allServers, r.tick(), name)
		c.set()
		require.Equal(t, c.repeated, r.tick(), name)
	}
	r.st.Pause.Set(false)
	require.Equal(t, allServers, r.tick())
	r.takeOver()
	r.st.Pause.Set(false)
	require.Empty(t, r.tick())
}

func TestRepeatedSettingIsWrittenIfACopyMayDiffer(t *testing.T) {
	const paused = `{"paused":true}`
	for name, doubt := range map[string]func(r *tableRig){
		"an absent server has a newer pause": func(r *tableRig) {
			r.tables["s3"][statetable.PauseName], r.s.Servers[2].Evidence = row{value: paused, version: 9}, topology.Refused
			r.takeOver()
		},
		"two monitors have used one version": func(r *tableRig) {
			r.tables["s3"][statetable.PauseName] = row{value: paused, version: 2}
			r.read()
		},
		"a predecessor's write arrives late": func(r *tableRig) {
			r.s.Election.Role = election.Settling
			r.read()
			r.tables["s3"][statetable.PauseName], r.s.Election.Role = row{value: paused, version: 3}, election.Primary
		},
		"another monitor has led meanwhile": func(r *tableRig) {
			r.tables["s3"][statetable.PauseName] = row{value: paused, version: 3}
			r.st.Invalidate()
		},
		"a backup was restored": func(r *tableRig) {
			r.tables["s3"][statetable.PauseName] = row{value: paused, version: 1}
			r.read()
		},
	} {
		r := newTableRig(t, topology.MySQL)
		r.st.Pause.Set(true)
		r.st.Pause.Set(false)
		r.tick()
		doubt(r)
		r.st.Pause.Set(false)
		require.Contains(t, r.tick(), "s2", name)
		r.s.Servers[2].Evidence = topology.Answered
		r.takeOver()
		require.False(t, r.st.State().Paused, name)
	}
}

func TestWatchOnlyMonitorEndsAPauseThatNoTableHas(t *testing.T) {
	r := newTableRig(t, topology.MySQL)
	r.st.env.Policy.ReplicationUser = ""
	r.st.Pause.Set(true)
	r.st.ForgetUnshared()
	r.read()
	r.st.Pause.Set(false)
	require.False(t, r.st.State().Paused)
}
