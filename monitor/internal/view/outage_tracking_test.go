package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestHealthDuringASwitchover(t *testing.T) {
	t.Parallel()
	const tick, limit = 600 * time.Millisecond, 2 * time.Second
	// Each letter is the view of one tick.
	views := map[rune]func(*View){
		'P': func(v *View) { v.Primary = &Endpoint{Name: "s1"} },
		'-': func(*View) {},
		'a': func(v *View) { v.Drain = &DrainView{Server: "s1", Hold: true} },
		'r': func(v *View) { v.Operations.Running = &RunningView{Kind: operation.Switchover, From: "s1", To: "s2"} },
		'd': func(v *View) { v.Drain, v.Servers[0].Evidence = &DrainView{Server: "s1"}, topology.Refused.String() },
		'f': func(v *View) { v.Drain, v.Operations.Failed = &DrainView{Server: "s1"}, true },
	}
	for name, tc := range map[string]struct{ views, health string }{
		"announced":             {"PaaP", "owwo"},
		"this monitor's":        {"PrrP", "owwo"},
		"published a tick late": {"Pa-P", "owwo"},
		"abandoned":             {"Pa--a", "owwcc"},
		"overdue":               {"PaaaaaaP", "owwwwcco"},
		"one after the other":   {"PaaaPaaa", "owwwowww"},
		"the primary dies":      {"Pada", "owcc"},
		"the primary fails":     {"Paf", "owc"},
		"to end an outage":      {"P-rr", "occc"},
	} {
		previous, got := &View{}, ""
		for i, letter := range tc.views {
			now := time.Duration(i+1) * tick
			v := &View{Tick: previous.Tick + 1, facts: Facts{Deadline: time.Hour}, Readiness: readiness.Blocked(),
				Monitor: MonitorView{Timing: TimingView{IntervalMS: 1000, LeaseMS: 5000}},
				Servers: []ServerView{{Name: "s1", Evidence: topology.Answered.String()}}}
			v.Readiness.Ready = true
			views[letter](v)
			TrackSwitchover(v, previous, now, limit)
			DateOutage(v, previous, now, 0)
			shown := v.at(now)
			got, previous = got+string(shown.Health[0]), v
			require.Equal(t, shown.Health == HealthCritical, shown.Outage != nil, name)
			require.Equal(t, shown.Health == HealthCritical, OwnReport(v).Outage.Code != "", name)
			require.Equal(t, shown.Primary != nil, shown.Readiness.Ready, name)
			if shown.Health == HealthWarning {
				require.Contains(t, shown.Diagnoses[0].Happened, "switchover", name)
				require.Equal(t, HealthCritical, v.at(now+limit).Health, "%s: the monitor stands still", name)
			}
		}
		require.Equal(t, tc.health, got, name)
	}
}
