package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// operatorsGroupCommit differs from the defaults, so a monitor can only know it from the state table.
var operatorsGroupCommit = topology.GroupCommit{Count: 5, Micros: 700}

// overload is a cluster with max_catch_up, and one direct client that writes on s1 twice as fast as the replicas apply.
type overload struct {
	*cluster
	limit   time.Duration
	writing bool
}

// delayedCluster returns once the commits of s1 are delayed.
func delayedCluster(t *testing.T, flavor string) *overload {
	t.Helper()
	o := &overload{cluster: installedCluster(t, flavor), limit: 3 * time.Second, writing: true}
	o.configure = func(_ *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Policy.MaxCatchUp = o.limit
		return nil
	}
	p, own := o.servers[0], operatorsGroupCommit
	p.throttleSet = map[string]uint64{
		"binlog_commit_wait_count": own.Count, "binlog_group_commit_sync_no_delay_count": own.Count,
		"binlog_commit_wait_usec": own.Micros, "binlog_group_commit_sync_delay": own.Micros,
	}
	o.replaceMonitors()
	o.rest()
	require.False(t, o.delayed(), "there is no backlog yet")
	o.opt.Lag = 100 * time.Millisecond
	o.keepWriting()
	o.pass(10 * time.Second)
	require.True(t, o.delayed())
	return o
}

func (o *overload) keepWriting() {
	if p := o.servers[0]; o.writing && p.writes() {
		o.send(&write{c: o.cluster, from: o.monitors[0], sent: o.w.now}, p)
		o.w.after(25*time.Millisecond+time.Duration(p.groupCommit().Micros)*time.Microsecond, o.keepWriting)
	}
}

func (o *overload) delayed() bool { return o.servers[0].groupCommit() != operatorsGroupCommit }

func TestMonitorIsKilledWhileCommitsAreDelayed(t *testing.T) {
	t.Parallel()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		t.Run(flavor, func(t *testing.T) {
			o := delayedCluster(t, flavor)
			killed := o.leader()
			o.kill(killed, true)
			o.pass(40 * time.Second)
			require.True(t, o.delayed(), "the next monitor goes on")
			require.InDelta(t, 45, len(o.servers[0].log)-max(len(o.servers[1].log), len(o.servers[2].log)), 20, "the backlog")
			o.start(killed.index)
			o.pass(8 * time.Second)
			require.True(t, o.monitors[killed.index].View().Backlog.Throttling, "a monitor that has missed the start reports it")

			o.writing = false
			o.replaceMonitors()
			o.rest()
			require.False(t, o.delayed(), "a monitor that never saw the operator's values restores them")
			o.offered(t, o.servers[0], "after the overload")
			require.Empty(t, o.leader().History())
		})
	}
}

func TestCommitDelayEndsDespiteTheOverload(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*overload){
		"a pause": func(o *overload) { o.command(o.leader(), monitor.Command{Action: monitor.ActPause}) },
		"a switchover": func(o *overload) {
			o.pass(20 * time.Second) // the backlog no longer shrinks
			o.command(o.leader(), monitor.Command{Action: monitor.ActSwitchover})
			o.pass(3 * time.Second)
		},
		"the key is removed": func(o *overload) {
			o.limit = 0
			o.replaceMonitors()
			o.pass(settledIn(o.opt))
		},
		"all monitors stop": func(o *overload) {
			for _, m := range o.monitors {
				o.halt(m)
			}
		},
		"the appliers hang": func(o *overload) { o.servers[1].held, o.servers[2].held = true, true },
	} {
		t.Run(name, func(t *testing.T) {
			o := delayedCluster(t, "MariaDB")
			event(o)
			o.pass(5 * time.Second)
			require.False(t, o.delayed())
			require.Nil(t, o.w.failed)
		})
	}
}

func TestValueSetDuringACommitDelayIsKept(t *testing.T) {
	t.Parallel()
	for variable, want := range map[string]topology.GroupCommit{
		"binlog_commit_wait_count": {Count: 20, Micros: operatorsGroupCommit.Micros},
		"binlog_commit_wait_usec":  {Count: operatorsGroupCommit.Count, Micros: 20},
	} {
		o := delayedCluster(t, "MariaDB")
		p := o.servers[0]
		p.throttleSet[variable] = 20
		o.pass(6 * time.Second)
		require.NotEqual(t, want, p.groupCommit(), "the delay begins again")
		o.writing = false
		o.rest()
		require.Equal(t, want, p.groupCommit())
	}
}
