package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestExplainOperations(t *testing.T) {
	for name, c := range map[string]struct {
		change func(v *monitor.View)
		says   []string
	}{
		"primary": {func(v *monitor.View) {}, []string{"Server s2 is the failover candidate: it has the most."}},
		"none": {func(v *monitor.View) { v.Operations.Next, v.Operations.Why = "", "no server can replace s1" },
			[]string{"If s1 failed now, failover would not be possible: no server can replace s1."}},
		"failed": {func(v *monitor.View) {
			v.Primary, v.Operations.Failed, v.Operations.Pending = nil, true, "the last attempt failed; the next is in 2s"
			v.Operations.Next, v.Operations.Why = "", "no server can replace s1"
			v.Operations.Rejected = map[string]string{"s9": "gone", "s3": "it is in maintenance", "s2": "it is\ndelayed"}
		}, []string{"The primary has failed, and is not replaced yet: the last attempt failed; the next is in 2s.", "Failover is not possible: no server can replace s1.",
			"Server s2 cannot be promoted: it is delayed.", "Server s3 cannot be promoted: it is in maintenance.",
			"Server s9 cannot be promoted: gone."}},
		"rebuilding": {func(v *monitor.View) {
			v.Operations.Joining = []string{"s2", "s3"}
			v.Operations.Rebuilding = []monitor.RebuildView{
				{Server: "s3", Donor: "s2", Phase: "copying", Operation: "op-1", Running: true, Step: "copy the data", Doing: "copy", Percent: new(41.7), Text: "a\x1bline", ElapsedMS: 61_400},
				{Server: "s4", Donor: "s1", Phase: "replacing", Operation: "op-0"},
				{Server: "s5", Donor: "s1", Operation: "op-2", Running: true, Doing: "prepare"},
			}
		}, []string{"Server s3 is being rebuilt from s2 for 1m1s (op-1), at the step copy the data; copy, 42 %: a?line.",
			"The rebuild of s4 from s1 is unfinished (replacing), and this monitor is not running it: the server is not used.",
			"Server s5 is being rebuilt from s1 for 0s (op-2); prepare.", "Server s2 is rejoining the primary.",
			"Server s2 is the failover candidate: it has the most."}},
		"expired":        {func(v *monitor.View) { v.Primary = nil }, []string{"Server s2 is the failover candidate: it has the most."}},
		"not looked yet": {func(v *monitor.View) { v.Operations = monitor.OperationsView{} }, []string{}},
	} {
		t.Run(name, func(t *testing.T) {
			v := shop(t)
			v.Operations = monitor.OperationsView{AutoFailover: true, Next: "s2", Why: "it has the most"}
			c.change(&v)
			require.Equal(t, c.says, explainOperations(v))
		})
	}
}
