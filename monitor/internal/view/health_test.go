package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestHealth(t *testing.T) {
	t.Parallel()
	fault := func(code, server string) func(*View) {
		return func(v *View) { v.Faults = []FaultView{{Code: code, Server: server}} }
	}
	label := func(l string) func(*View) {
		return func(v *View) { v.Servers[1].State = append(v.Servers[1].State, l) }
	}
	detach := func(v *View) { v.Servers[1].State, v.Servers[1].Replication = []string{topology.LabelRunning}, nil }
	witness := func(v *View) {
		detach(v)
		label(topology.LabelWitness)(v)
		v.Servers[1].Promotion = string(topology.MustNot)
	}
	block := func(v *View) { v.Readiness = readiness.Blocked(readiness.Blocker{Code: readiness.CodeCooldown}) }
	for want, changes := range map[Health]map[string]func(*View){
		HealthOK: {
			"nothing":           func(*View) {},
			"witness":           witness,
			"must_not":          func(v *View) { detach(v); v.Servers[1].Promotion = string(topology.MustNot) },
			"auto_failover off": func(v *View) { block(v); v.Operations.AutoFailover = false },
		},
		HealthWarning: {
			"full disk of a replica":     fault(topology.CodeDiskFull, "s2"),
			"other fault of the primary": fault("binlog_format", "s1"),
			"lag":                        label(topology.LabelLagging),
			"maintenance":                label(topology.LabelMaintenance),
			"drain":                      label(topology.LabelDrained),
			"detached":                   detach,
			"witness in maintenance":     func(v *View) { witness(v); label(topology.LabelMaintenance)(v) },
			"witness down":               func(v *View) { witness(v); v.Servers[1].Evidence = topology.Refused.String() },
			"offline":                    label(topology.LabelOffline),
			"unfit":                      func(v *View) { label(topology.LabelDrained)(v); v.Servers[1].Unfit = "it lacks rows" },
			"not probed":                 func(v *View) { v.Servers[1].Evidence = topology.NotAsked.String() },
			"channel of the primary":     func(v *View) { v.Servers[0].Replication = []ReplicationView{{IO: "No", SQL: "No"}} },
			"blocker":                    block,
			"connecting":                 func(v *View) { v.Servers[1].Replication[0].IO = "Connecting" },
			"down":                       func(v *View) { v.Servers[1].Evidence = topology.Refused.String() },
		},
		HealthCritical: {
			"offline_mode":    fault("offline_mode", "s1"),
			"waiting commits": fault(topology.CodeCommitsWait, "s1"),
			"full disk":       fault(topology.CodeDiskFull, "s1"),
			"failed":          func(v *View) { v.Operations.Failed = true },
			"expired":         func(v *View) { v.facts.Deadline = 0 },
		},
	} {
		for name, change := range changes {
			answered := topology.Answered.String()
			v := View{Primary: &Endpoint{Name: "s1"}, facts: Facts{Deadline: time.Hour}, Readiness: readiness.Blocked(),
				Servers: []ServerView{
					{Name: "s1", Evidence: answered, State: []string{topology.LabelPrimary}},
					{Name: "s2", Evidence: answered, State: []string{topology.LabelReplica},
						Replication: []ReplicationView{{IO: "Yes", SQL: "Yes"}}},
				}, Operations: OperationsView{AutoFailover: true}}
			change(&v)
			require.Equal(t, want, v.at(time.Second).Health, name)
			if want != HealthOK {
				require.NotEmpty(t, v.at(time.Second).Diagnoses, name)
			}
		}
	}
}

func TestBrokenPathDoesNotProlongTheFailoverBlock(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"no_path", "no_new_connections", "idle_closed"} {
		v := View{Readiness: readiness.Blocked(readiness.Blocker{Code: readiness.CodeCooldown}, readiness.Blocker{Code: code})}
		require.True(t, Recovered(&v), code)
	}
}
