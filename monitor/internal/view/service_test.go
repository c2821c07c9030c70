package view

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	serviceLease    = 6 * time.Second
	serviceLagLimit = 10 * time.Second
)

// scene changes the view of a tick.
type scene func(v *View, now time.Duration)

// lastOf returns the last of some views, which are taken a gap apart. Without a change, a view has the
// primary s1 and the replicas s2 and s3.
func lastOf(gap, lagLimit time.Duration, ticks ...[]scene) View {
	last, now := &View{}, time.Hour
	for _, changes := range ticks {
		now += gap
		v := &View{Tick: last.Tick + 1, Primary: &Endpoint{Name: "s1"}, Readiness: readiness.Verdict{Ready: true}}
		v.Monitor.Timing.LeaseMS, v.facts.Deadline = serviceLease.Milliseconds(), now+serviceLease
		for _, name := range []string{"s1", "s2", "s3"} {
			v.Servers = append(v.Servers, ServerView{Name: name, Address: name, Evidence: topology.Answered.String(), Source: "s1",
				State: []string{topology.LabelReplica}, ReadOnly: new(true), SemiSync: &SemiSyncView{Acknowledges: true},
				facts: ServerFacts{EverSeen: true, SeenAt: now}})
		}
		p := &v.Servers[0]
		p.Source, p.State, p.ReadOnly, p.SemiSync = "", nil, new(false), &SemiSyncView{Primary: true, Lossless: true}
		for _, change := range changes {
			change(v, now)
		}
		TrackPrimary(v, last, now, lagLimit)
		last = v
	}
	return last.believed(now)
}

func replicasAre(e topology.Evidence) scene {
	return func(v *View, _ time.Duration) {
		for _, i := range []int{1, 2} {
			s := &v.Servers[i]
			s.Evidence, s.State, s.ReadOnly, s.SemiSync = e.String(), []string{topology.LabelDown}, nil, nil
		}
	}
}

func heldFor(d time.Duration) scene {
	return func(v *View, now time.Duration) { v.facts.ReadLease, v.facts.HeldFrom = new(now-d), now-d }
}

func withdrawn(v *View, _ time.Duration) { v.Primary = nil }

func TestReadsOutliveTheMajority(t *testing.T) {
	alone := func(changes ...scene) []scene {
		return append([]scene{withdrawn, replicasAre(topology.Refused)}, changes...)
	}
	primary := func(change func(*ServerView)) scene { return func(v *View, _ time.Duration) { change(&v.Servers[0]) } }
	rival := func(v *View, _ time.Duration) {
		v.Servers[1].ReadOnly, v.Servers[1].SemiSync, v.Servers[1].Source = new(false), &SemiSyncView{}, ""
	}
	acknowledgesFor := func(source string) scene {
		return func(v *View, _ time.Duration) {
			v.Servers[2].Source, v.Servers[2].SemiSync = source, &SemiSyncView{Acknowledges: true}
		}
	}
	drained := primary(func(s *ServerView) { s.State = []string{topology.LabelDrained} })
	promoted := func(v *View, _ time.Duration) { v.Primary.Name = "s2" }
	silentWitness := func(v *View, _ time.Duration) {
		v.Servers[2].Evidence, v.Servers[2].State = topology.TimedOut.String(), []string{topology.LabelWitness}
	}
	type ticks = [][]scene
	for name, tc := range map[string]struct {
		ticks    ticks
		readable bool
	}{
		"the replicas are down":       {ticks{nil, alone()}, true},
		"the replicas are silent":     {ticks{nil, alone(replicasAre(topology.TimedOut))}, false},
		"only the witness is silent":  {ticks{nil, alone(silentWitness)}, true},
		"the daemon has restarted":    {ticks{alone()}, true},
		"published again":             {ticks{alone(rival), nil, alone()}, true},
		"semi-sync can fall back":     {ticks{nil, alone(primary(func(s *ServerView) { s.SemiSync.Lossless = false }))}, false},
		"it does not answer":          {ticks{nil, alone(primary(func(s *ServerView) { s.SemiSync = nil }))}, false},
		"its data is unfit":           {ticks{nil, alone(primary(func(s *ServerView) { s.Unfit = "restored" }))}, false},
		"it can confirm writes":       {ticks{nil, alone(acknowledgesFor("s1"))}, false},
		"it has restarted":            {ticks{nil, alone(primary(func(s *ServerView) { s.ReadOnly = new(true) }))}, false},
		"it is drained":               {ticks{nil, alone(drained)}, false},
		"a successor was published":   {ticks{{promoted}, alone()}, false},
		"a successor was seen":        {ticks{nil, alone(rival), alone()}, false},
		"a replica shows a successor": {ticks{nil, alone(acknowledgesFor("s2"))}, false},
	} {
		service := lastOf(time.Minute, serviceLagLimit, tc.ticks...).Service()
		require.Equal(t, tc.readable, service.Reads[0].Admits(), name)
		require.LessOrEqual(t, service.Reads[0].For, serviceLease, name)
		require.Zero(t, service.PassFor, name)
	}
}

func TestPrimaryThatMayBeReplacedIsReadForTheLagLimit(t *testing.T) {
	silent := replicasAre(topology.TimedOut)
	cutOff := func(gap, lagLimit time.Duration) View {
		return lastOf(gap, lagLimit, []scene{heldFor(0)}, []scene{withdrawn, silent})
	}
	split := func(held time.Duration) View { return lastOf(0, serviceLagLimit, []scene{heldFor(held), silent}) }
	firstLease := func(v *View, now time.Duration) { v.facts.ReadLease, v.facts.HeldFrom = new(time.Duration(0)), now }
	for name, tc := range map[string]struct {
		view     View
		left     time.Duration
		outdated bool
	}{
		"unpublished":            {cutOff(7*time.Second, serviceLagLimit), 3 * time.Second, false},
		"unpublished for long":   {cutOff(serviceLagLimit, serviceLagLimit), 0, true},
		"without a limit":        {cutOff(time.Hour, -1), serviceLease, false},
		"never seen published":   {lastOf(0, 2*time.Hour, []scene{withdrawn, silent}), 0, true},
		"held":                   {split(7 * time.Second), 3 * time.Second, false},
		"held for long":          {split(serviceLagLimit), 0, true},
		"before its first lease": {lastOf(0, serviceLagLimit, []scene{firstLease, silent}), 0, false},
	} {
		reads := tc.view.Service().Reads[0]
		require.Equal(t, tc.left, reads.For, name)
		require.Equal(t, tc.outdated, reads.Outdated, name)
	}
}

func TestHoldBecomesAnOutageAfterALease(t *testing.T) {
	held := func(d time.Duration) View {
		return lastOf(0, serviceLagLimit, []scene{heldFor(d), replicasAre(topology.TimedOut)})
	}
	short, lasting := held(serviceLease), held(serviceLease+time.Millisecond)
	require.True(t, short.Service().Offered)
	require.Equal(t, "clients wait", short.Service().Writes)
	require.Equal(t, HealthWarning, HealthOf(short))

	lasting.conclude()
	require.False(t, lasting.Service().Offered)
	require.Equal(t, HealthCritical, lasting.Health)
	require.True(t, lasting.Outage.Unconfirmed)
	require.Equal(t, codeIsolated, lasting.Diagnoses[0].Code)
	require.Contains(t, lasting.Outage.Remedy, "reach s2 or s3")

	told := OwnReport(&lasting)
	require.Equal(t, report.Outage{Problem: told.Outage.Problem, Isolated: true}, told.Outage)
	served := lastOf(0, serviceLagLimit, nil)
	served.facts.Received = Received{Report: &told}
	require.Nil(t, served.WithReport().Outage, "this monitor has its own read lease")
}
