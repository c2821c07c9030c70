package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func recordsOf(m *instance, kind operation.Kind) []operation.Record {
	return slices.DeleteFunc(m.History(), func(r operation.Record) bool { return r.Kind != kind })
}

func TestHistoryListsAnInterruptedSwitchoverOnce(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		interrupt func(c *cluster, first *instance)
		detail    string
	}{
		"its monitor dies": {func(c *cluster, first *instance) { c.killForGood(first) }, "withdrew the switchover, and s1 is the primary"},
		"the primary dies too": {func(c *cluster, first *instance) {
			c.killForGood(first)
			c.crash(c.servers[0], false, time.Hour)
		}, "the failover "},
		"its monitor returns with a record of its own": {func(c *cluster, first *instance) {
			c.cutOff(first, time.Hour, "s1", "s2", "s3")
			c.rest()
			c.net.heal()
		}, "aborted "},
		"the next monitor dies before it has stored the history": {func(c *cluster, first *instance) {
			c.killForGood(first)
			for !strings.Contains(c.servers[0].state["switchover"].value, `"ended":true`) {
				c.pass(time.Millisecond)
			}
			c.replaceMonitors()
		}, "withdrew the switchover"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := installedCluster(t, "MariaDB")
			c.slowApply["s2"] = c.w.now + 10*time.Second
			for range 3 {
				c.commitOn(c.servers[0])
			}
			first := c.leader()
			id := c.mustAccept(t, monitor.Command{Action: monitor.ActSwitchover, Server: "s2", Force: true}).ID
			for !c.servers[0].readOnly {
				c.pass(10 * time.Millisecond)
			}
			tc.interrupt(c, first)
			c.rest()
			c.rest()
			require.Nil(t, c.w.failed)
			for _, m := range c.monitors {
				if m.gone {
					continue
				}
				listed := recordsOf(m, operation.Switchover)
				require.Len(t, listed, 1, m.name)
				r := listed[0]
				require.Equal(t, []string{id, first.name, "s1", "s2", operation.Abandoned},
					[]string{r.ID, r.Monitor, r.From, r.To, r.Outcome})
				require.Contains(t, r.Detail, tc.detail)
				if strings.Contains(tc.detail, "withdrew") {
					require.NotNil(t, r.WritesResumedAt, "the record has the outage")
					require.Greater(t, r.WritesResumedAt.Sub(*r.WritesStoppedAt), time.Second)
				}
			}
			require.NotContains(t, c.primary().state["switchover"].value, "unlisted")
			if name == "its monitor dies" {
				_, told := c.leader().Operation(id)
				require.True(t, told, "hooks get switchover_failed")
			}
		})
	}
}

func TestHistoryHasTheWholeOutage(t *testing.T) {
	t.Parallel()
	const away = 40 * time.Second
	for name, tc := range map[string]struct {
		down        []int
		newMonitors bool
		// want says for each kind of record whether it has the length of the outage.
		want map[operation.Kind]bool
	}{
		"both replicas reboot":     {[]int{1, 2}, false, map[operation.Kind]bool{"outage": true}},
		"all hosts reboot":         {[]int{0, 1, 2}, true, map[operation.Kind]bool{"outage": false}},
		"a failover":               {[]int{0}, false, map[operation.Kind]bool{operation.Failover: true}},
		"a new monitor's failover": {[]int{0}, true, map[operation.Kind]bool{operation.Failover: false}},
		"only the monitors":        {nil, true, map[operation.Kind]bool{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := installedCluster(t, "MariaDB")
			for _, i := range tc.down {
				c.crash(c.servers[i], false, away)
			}
			if tc.newMonitors {
				c.replaceMonitors()
			}
			c.pass(3 * away)
			got := map[operation.Kind]bool{}
			for _, r := range slices.Concat(recordsOf(c.leader(), "outage"), recordsOf(c.leader(), operation.Failover)) {
				require.NotContains(t, got, r.Kind)
				if got[r.Kind] = r.WritesStoppedAt != nil; got[r.Kind] && r.Kind == "outage" {
					require.WithinRange(t, *r.WritesResumedAt, r.WritesStoppedAt.Add(away-2*time.Second), r.WritesStoppedAt.Add(2*away))
				}
			}
			require.Equal(t, tc.want, got)
		})
	}
}

func TestCompletedSwitchoverKeepsItsID(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(*cluster, *instance){
		"its monitor dies":    (*cluster).killForGood,
		"its monitor returns": func(c *cluster, m *instance) { c.cutOff(m, time.Minute, "s1", "s2", "s3") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := installedCluster(t, "MariaDB")
			c.afterStatement(c.servers[1], promotionSQL, func(m *instance) { interrupt(c, m) })
			id := c.mustAccept(t, switchoverTo("s2")).ID
			c.pass(3 * time.Minute)
			c.starAround(t, c.servers[1])
			for _, m := range append(c.secondaries(), c.leader()) {
				listed := recordsOf(m, operation.Switchover)
				require.Len(t, listed, 1)
				require.Contains(t, listed[0].Reason, "this completes")
				require.Equal(t, []string{id, operation.Done}, []string{listed[0].ID, listed[0].Outcome})
			}
		})
	}
}
