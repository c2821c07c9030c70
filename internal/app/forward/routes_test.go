package forward

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	lease    = 8 * time.Second
	handover = 18 * time.Second
)

type change func(*monitor.View)

// view has the primary s1 and the replica s2 at site a, and the replica s3 at site b.
func view(changes ...change) monitor.View {
	v := monitor.View{Tick: 1, Primary: &monitor.Endpoint{Name: "s1"}, ValidForMS: lease.Milliseconds(), Servers: []monitor.ServerView{
		{Name: "s1", Address: "s1", Site: "a", ReadOnly: new(false)},
		{Name: "s2", Address: "s2", Site: "a", State: []string{topology.LabelReplica}},
		{Name: "s3", Address: "s3", Site: "b", State: []string{topology.LabelReplica}},
	}}
	v.Monitor.Majority = election.Tally{Running: 3, Needed: 2}
	v.Monitor.Timing = monitor.TimingView{LeaseMS: lease.Milliseconds(), WaitTimeoutMS: 8000, SettleMS: 10000}
	for _, c := range changes {
		c(&v)
	}
	return v
}

func label(server int, l string) change {
	return func(v *monitor.View) { v.Servers[server-1].State = append(v.Servers[server-1].State, l) }
}

func unpublished(v *monitor.View) { v.Primary, v.Reason = nil, "held by admin@10.0.0.9" }
func minority(v *monitor.View)    { v.Monitor.Majority.Running = 1 }
func demoted(v *monitor.View)     { v.Servers[0].ReadOnly = new(true) }
func promoted(v *monitor.View)    { v.Primary.Name = "s2" }
func stopped(v *monitor.View)     { v.Servers[1].State = nil }

func restarting(v *monitor.View) {
	v.Tick, v.Primary, v.Monitor.Majority = 0, nil, election.Tally{}
	for i := range v.Servers {
		v.Servers[i].State, v.Servers[i].ProbeAgeMS = nil, -1
	}
}

func TestChooseForReads(t *testing.T) {
	lastResort := func(v *monitor.View) { v.Servers[2].LastResort = true }
	noReplica := func(v *monitor.View) { v.Servers = v.Servers[:1] }
	for name, tc := range map[string]struct {
		view       monitor.View
		site, want string
	}{
		"own site":           {view(), "a", "s2"},
		"fewest connections": {view(), "", "s3"},
		"no primary":         {view(unpublished), "a", "s2"},
		"drained":            {view(label(2, topology.LabelDrained)), "a", "s3"},
		"lagging":            {view(label(2, topology.LabelLagging)), "a", "s3"},
		"maintenance":        {view(label(2, topology.LabelMaintenance)), "a", "s3"},
		"stopped":            {view(stopped), "a", "s3"},
		"silent":             {view(func(v *monitor.View) { v.Servers[1].ProbeAgeMS = 9000 }), "a", "s3"},
		"fallback":           {view(noReplica), "a", "s1"},
		"offline":            {view(label(2, topology.LabelOffline)), "a", "s3"},
		"offline fallback":   {view(noReplica, label(1, topology.LabelOffline)), "a", ""},
		"last resort":        {view(unpublished, stopped, label(3, topology.LabelLagging), lastResort), "a", "s3"},
		"drained fallback":   {view(noReplica, label(1, topology.LabelDrained)), "a", ""},
	} {
		load := func(t target) int { return map[string]int{"s2": 5, "s3": 1}[t.address] }
		got, _ := routes{}.next(tc.view, 0).choose(Read, tc.site, 0, nil, load)
		require.Equal(t, tc.want, got.address, name)
	}
}

// After one healthy view, the same view arrives every second.
func TestWhenConnectionsAreCut(t *testing.T) {
	const atOnce, never = time.Second, time.Minute
	write, read := target{Write, "s1"}, target{Read, "s2"}
	for name, tc := range map[string]struct {
		target target
		view   monitor.View
		want   time.Duration
	}{
		"healthy":             {write, view(), never},
		"another primary":     {write, view(promoted), atOnce},
		"read-only":           {write, view(unpublished, demoted), atOnce},
		"minority":            {write, view(unpublished, minority), lease},
		"endless handover":    {write, view(unpublished), lease + handover},
		"endless restart":     {write, view(restarting), lease + handover},
		"drained replica":     {read, view(label(2, topology.LabelDrained)), never},
		"promoted replica":    {read, view(promoted, stopped), never},
		"replica in restart":  {read, view(restarting), never},
		"maintenance":         {read, view(label(2, topology.LabelMaintenance)), atOnce + LeaveTime},
		"replication stopped": {read, view(stopped), lease},

		"a primary in maintenance": {write, view(label(1, topology.LabelMaintenance)), atOnce + LeaveTime},
		"which is replaced":        {write, view(promoted, label(1, topology.LabelMaintenance)), atOnce},
	} {
		r, now := routes{}.next(view(), 0), time.Duration(0)
		for now < never && now < r.targets[tc.target].keepUntil {
			now += time.Second
			r = r.next(tc.view, now)
		}
		require.Equal(t, tc.want, now, name)
	}
}

func TestRefusalDescribesTheOutage(t *testing.T) {
	v := view(unpublished)
	v.Outage = &monitor.OutageView{Since: time.Unix(60, 0)}
	d := monitor.Diagnosis{Code: "failover_block", Happened: "s1 is down.", Means: "No writes.", Action: "On m2:",
		Command: "lockstepctl ack"}
	refusal := func(change func(*monitor.Diagnosis)) routes {
		v.Diagnoses = []monitor.Diagnosis{d}
		change(&v.Diagnoses[0])
		return routes{}.next(v, 0)
	}
	r := refusal(func(*monitor.Diagnosis) {})
	require.Equal(t, "s1 is down. No writes. On m2: lockstepctl ack", r.reason)
	require.Equal(t, "No monitor publishes a primary. Writes have not been possible since 1970-01-01 00:01:00 UTC. "+
		"An operator can end this: lockstepctl ack", r.publicReason)
	r = refusal(func(d *monitor.Diagnosis) {
		d.Code, d.Command = "primary_in_maintenance", "lockstepctl maintenance clear s1"
	})
	require.NotContains(t, r.publicReason, "s1")

	long := strings.Repeat("ü", maxReason)
	require.Equal(t, "s1 is down. No writes. Run lockstepctl explain", refusal(func(d *monitor.Diagnosis) { d.Action = long }).reason)
	r = refusal(func(d *monitor.Diagnosis) { d.Happened = long })
	require.Contains(t, r.reason, "ü... Run lockstepctl explain")
	require.LessOrEqual(t, len("Lockstep: cluster "+strings.Repeat("c", 63)+": no primary: "+r.reason+" (waited 23h59m59.999s)"), maxErrorText)
}

func TestAvoidedReplicaKeepsItsSessions(t *testing.T) {
	r := routes{}.next(view(), 0).next(view(label(2, topology.LabelDrained), func(v *monitor.View) { v.Servers[1].Avoided = true }), 0)
	lagging := routes{}.next(view(), 0).next(view(label(2, topology.LabelLagging)), 0)
	require.Equal(t, lagging.targets, r.targets)
}
