package view

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestRewordingChangesNoDiagnosis gives all messages the same words, and then words of their own.
func TestRewordingChangesNoDiagnosis(t *testing.T) {
	t.Parallel()
	type problem struct{ code, server string }
	for name, x := range map[string]struct {
		faults, blockers []problem
		change           func(*View)
		want             []problem
	}{
		"a fault that is a blocker": {
			faults:   []problem{{topology.CodeCannotOperate, "s2"}},
			blockers: []problem{{topology.CodeCannotOperate, "s2"}},
			want:     []problem{{topology.CodeCannotOperate, "s2"}},
		},
		"other codes and servers": {
			faults:   []problem{{"max_connections", "s2"}, {"disk_low", "s2"}},
			blockers: []problem{{"max_connections", "s3"}, {"lock_kept", "s2"}},
			want:     []problem{{"max_connections", "s2"}, {"disk_low", "s2"}, {"max_connections", "s3"}, {"lock_kept", "s2"}},
		},
		"the primary's source and its replicas": {
			faults:   []problem{{topology.CodeNotReplicating, "s1"}},
			blockers: []problem{{topology.CodeNotReplicating, "s1"}},
			want:     []problem{{topology.CodeNotReplicating, "s1"}, {topology.CodeNotReplicating, "s1"}},
		},
		"a refused rejoin and its cause": {
			faults: []problem{{snapshot.CodeNotJoined, "s3"}, {"unlogged_rows", "s3"}, {snapshot.CodeNotJoined, "s2"}},
			want:   []problem{{"unlogged_rows", "s3"}, {snapshot.CodeNotJoined, "s2"}},
		},
		"a refused failover": {
			blockers: []problem{{readiness.CodeCooldown, ""}, {"max_connections", "s2"}, {evidence.CodeRelayLogLost, ""}},
			change: func(v *View) {
				v.Primary, v.facts.Outage.Primary, v.Operations.Failed = nil, "s1", true
				v.facts.Refusal = evidence.CodeRelayLogLost
			},
			want: []problem{{evidence.CodeRelayLogLost, "s1"}},
		},
		"a pause": {
			blockers: []problem{{readiness.CodePaused, ""}},
			change:   func(v *View) { v.Operations.Paused = "yes" },
			want:     []problem{{readiness.CodePaused, ""}},
		},
		"a pause that holds a failover up": {
			blockers: []problem{{readiness.CodeAutoFailoverOff, ""}, {readiness.CodePaused, ""}},
			change: func(v *View) {
				v.Primary, v.facts.Outage.Primary, v.Operations = nil, "s1", OperationsView{Failed: true, Paused: "yes", Next: "s2"}
			},
			want: []problem{{readiness.CodeAutoFailoverOff, "s1"}},
		},
	} {
		for _, step := range []int{0, 1} {
			v, n := workingView(), 0
			words := func() string { n += step; return fmt.Sprint("message ", n) }
			for _, p := range x.faults {
				v.Faults = append(v.Faults, FaultView{Code: p.code, Server: p.server, Text: words(), Remedy: words()})
			}
			for _, p := range x.blockers {
				v.Readiness = v.Readiness.With(readiness.Blocker{Code: p.code, Server: p.server, Text: words(), Remedy: words()})
			}
			if v.Operations.Why = words(); x.change != nil {
				x.change(&v)
			}
			var got []problem
			for _, d := range DiagnosesOf(v) {
				got = append(got, problem{d.Code, d.Server})
			}
			require.Equal(t, x.want, got, "%s, step %d", name, step)
		}
	}
}
