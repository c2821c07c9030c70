package view

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/failover" //nolint:depguard // the texts must fit the real blockers
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestHungCommitsAreNotBlamedOnAnErrantReplica(t *testing.T) {
	t.Parallel()
	hang := FaultView{Code: topology.CodeCommitsWait, Server: "s2", Remedy: "start s1"}
	stopped := FaultView{Code: topology.CodeNotReplicating, Server: "s3", Remedy: "rebuild s3"}
	up, down := topology.Answered.String(), topology.Refused.String()
	v := View{
		Servers: []ServerView{{Name: "s1", Evidence: down}, {Name: "s2", Evidence: up}, {Name: "s3", Evidence: up, Source: "s2"}},
		Faults:  []FaultView{hang, {Code: "errant", Server: "s3"}, stopped},
	}
	d, _ := diagnoser{&v}.blockedBy(hang)
	require.Equal(t, "Start s1", d.Action)
	v.Servers[0].Evidence = up
	d, _ = diagnoser{&v}.blockedBy(hang)
	require.Equal(t, "Rebuild s3", d.Action)
}

func TestHungCommitsDoNotAdviseStartingAReplicaThatRuns(t *testing.T) {
	t.Parallel()
	for e, want := range map[topology.Evidence]string{
		topology.Refused:            "Start s2",
		topology.TimedOut:           "Start s2",
		topology.AccessDenied:       "Check the replication on s2",
		topology.TooManyConnections: "Check the replication on s2",
	} {
		v := View{Servers: []ServerView{{Name: "s2", Evidence: e.String(), Source: "s1"}}}
		d, _ := diagnoser{&v}.blockedBy(FaultView{Code: topology.CodeCommitsWait, Server: "s1"})
		require.Contains(t, d.Action, want, e)
	}
}

func TestHungCommitsNameTheFailingConnection(t *testing.T) {
	t.Parallel()
	hang := FaultView{Code: topology.CodeCommitsWait, Server: "s2", Remedy: "start s1"}
	cause := FaultView{Code: topology.CodeNotReplicating, Server: "s3"}
	for name, x := range map[string]struct {
		running *RunningView
		faults  []FaultView
	}{
		"after the operation": {nil, []FaultView{hang, cause}},
		"in a switchover":     {&RunningView{Kind: operation.Switchover, To: "s2"}, []FaultView{hang, cause}},
		"in a failover":       {&RunningView{Kind: operation.Failover, To: "s2", commitsWait: true}, []FaultView{cause}},
	} {
		up := topology.Answered.String()
		links := []ReplicationView{{Source: "db2:3306", IO: "Connecting", SQL: "Yes", IOError: "no route"}}
		v := View{Primary: &Endpoint{Name: "s2"}, Operations: OperationsView{Running: x.running}, Faults: x.faults,
			Servers: []ServerView{{Name: "s2", Evidence: up}, {Name: "s3", Evidence: up, Source: "s2", Replication: links}}}
		d, explained := diagnoser{&v}.outageCause()
		require.Equal(t, "s3 cannot connect to the primary s2: no route.", d.Happened, name)
		require.Contains(t, diagnoser{&v}.outageView(d).Remedy, "s3 connect to db2:3306", name)
		require.Equal(t, x.faults, explained, name)
	}
}

func TestOutageText(t *testing.T) {
	t.Parallel()
	failed := func(v *View, gate failover.Gate) {
		v.Operations.Failed, v.Operations.Pending, v.Readiness = true, "countdown", readiness.Blocked(gate.Blockers()...)
	}
	refused := func(v *View) {
		failed(v, failover.Gate{Cooldown: "blocked"})
		v.Operations.Next, v.Operations.Why, v.facts.Refusal = "", "s2 has restarted", "relay_log_lost"
		v.Readiness.Blockers = append(v.Readiness.Blockers,
			readiness.Blocker{Code: "relay_log_lost", Text: v.Operations.Why, Remedy: "start s1"})
	}
	const minority = "This monitor offers no primary. This monitor reaches 1 of 3 votes, and a majority needs 2. " +
		"If the other servers run, another monitor may still serve a primary. "
	const down, none, blocked = "The primary s1 is down (connection refused). ", "Applications have no primary. ", "Writes are blocked. "
	alive := func(v *View) { v.Primary, v.Servers[0].Evidence = &Endpoint{Name: "s1"}, topology.Answered.String() }
	commitsWait := FaultView{Code: topology.CodeCommitsWait, Server: "s1", Text: "commits wait", Remedy: "turn semi-sync off"}
	const unacknowledged = "Each commit on s1 waits for a replica to acknowledge it, and no replica is connected. " +
		"A failover would not help. "
	for want, change := range map[string]func(*View){
		down + none + "A failover is pending: countdown. Wait. If no failover starts, see docs/runbooks/no-failover.md": func(v *View) {
			failed(v, failover.Gate{})
		},
		down + none + "No failover starts, because it is blocked. Let the failover start: lockstepctl ack": func(v *View) {
			failed(v, failover.Gate{Cooldown: "it is blocked"})
		},
		down + none + "No failover starts, because auto_failover is off. Start the failover yourself: lockstepctl failover": func(v *View) {
			failed(v, failover.Gate{})
			v.Readiness = readiness.Blocked(HolderBlockers(v, true)...)
		},
		down + none + "No failover starts, because auto_failover is off. " +
			"In a moment, when the failure is confirmed, start the failover yourself: lockstepctl failover": func(v *View) {
			failed(v, failover.Gate{})
			v.Readiness, v.facts.Outage.TooEarly = readiness.Blocked(HolderBlockers(v, true)...), true
		},
		down + none + "No failover starts, because automatic operations are paused and it is blocked. " +
			"Start the failover yourself (on the primary monitor m2): lockstepctl failover": func(v *View) {
			failed(v, failover.Gate{Paused: true, Cooldown: "it is blocked"})
			v.Monitor, v.Monitors = MonitorView{}, []PeerView{{Name: "m2", Primary: true}}
		},
		"The primary s1 cannot be used (write probe failed). " + none + "A failover is refused: s2 has restarted. Start s1": func(v *View) {
			refused(v)
			v.Servers[0].Evidence = topology.WriteFailed.String()
		},
		down + none + "A failover is refused: s2 has restarted. Start s1": refused,
		"This monitor cannot reach the primary s1, but its replicas can. " + none + "Lockstep does not replace a primary that is alive. " +
			"Repair the network between this monitor and the primary.": func(v *View) {
			refused(v)
			v.facts.Outage.PrimaryAlive = true
		},
		down + "s2 is down (connection refused). " + minority + "Start one": func(v *View) {
			refused(v)
			v.Servers[1].Evidence, v.Faults = topology.Refused.String(), []FaultView{{Code: CodeTooFewServers, Remedy: "start one"}}
		},
		"s1 denies access. " + minority + "Check the password": func(v *View) {
			v.Servers[0].Evidence = topology.AccessDenied.String()
			v.Faults = []FaultView{{Code: "access_denied", Server: "s1", Text: "s1 denies access", Remedy: "check the password"},
				{Code: CodeTooFewServers}}
		},
		down + none + "A failover to s2 is in progress, at the step s2: apply (9 left). Wait until the failover has ended.": func(v *View) {
			failed(v, failover.Gate{})
			v.Operations.Running = &RunningView{Kind: operation.Failover, To: "s2", Step: "s2: apply", Detail: "9 left"}
		},
		down + none + "A failover to s2 is in progress, at the step s2: apply. On s2, KILL 7": func(v *View) {
			failed(v, failover.Gate{})
			v.Operations.Running = &RunningView{Kind: operation.Failover, To: "s2", Step: "s2: apply",
				Detail: "a lock", Remedy: "on s2, KILL 7"}
		},
		"s1 waits for s3. " + none + "A switchover is tried automatically in 1m. lockstepctl switchover": func(v *View) {
			v.Faults = []FaultView{{Code: evidence.CodeReadOnlyPrimary, Text: "s1 waits for s3",
				Remedy: "lockstepctl switchover"}}
			v.facts.Outage.SwitchoverIn = time.Minute
		},
		"s1 is down (connection refused), and s2 replicates from it. " + none + "s1 may have confirmed commits that no other server has. " +
			"Start s1, or repair the network to it. Make no other server writable.": func(v *View) { v.Operations.Next = "" },
		"No monitor holds the majority of the locks. " + none + "Start lockstepd": func(v *View) {
			alive(v)
			v.Primary, v.Holder, v.Monitor = nil, HolderNone, MonitorView{Passive: true}
		},
		"Locked. " + blocked + "The primary has not failed, and is not replaced. KILL 7": func(v *View) {
			alive(v)
			v.Faults = []FaultView{{Code: "writes_locked", Server: "s1", Text: "locked", Remedy: "KILL 7"}}
		},
		"The new primary s2 waits for a replica to connect. " + blocked +
			"A failover to s2 is in progress. Wait until the failover has ended.": func(v *View) {
			v.Primary, v.Operations.Running = &Endpoint{Name: "s2"}, &RunningView{Kind: operation.Failover, To: "s2", commitsWait: true}
		},
		"Full. " + blocked + "Free space": func(v *View) {
			alive(v)
			v.Faults = []FaultView{{Code: topology.CodeDiskFull, Server: "s1", Text: "full", Remedy: "free space"}}
		},
		"s2 has stopped. " + blocked + unacknowledged + "START SLAVE on s2": func(v *View) {
			alive(v)
			v.Faults = []FaultView{commitsWait,
				{Code: topology.CodeNotReplicating, Server: "s2", Text: "s2 has stopped", Remedy: "START SLAVE on s2"}}
		},
		"s2 is down (connection refused). " + blocked + unacknowledged + "Start s2, or repair the network to it.": func(v *View) {
			alive(v)
			v.Servers[1].Evidence, v.Faults = topology.Refused.String(), []FaultView{commitsWait}
		},
	} {
		v := View{Reason: "why", Tick: 1, facts: Facts{Deadline: time.Hour, Lease: time.Hour, Outage: OutageFacts{Primary: "s1"}},
			Monitor:    MonitorView{Primary: true, Role: election.Primary, Majority: election.Tally{Running: 1, Total: 3, Needed: 2}},
			Operations: OperationsView{Next: "s2"}, Readiness: readiness.Blocked(), Servers: []ServerView{
				{Name: "s1", Evidence: topology.Refused.String(), Votes: 1},
				{Name: "s2", Evidence: topology.Answered.String(), Source: "s1", Votes: 1},
			}}
		change(&v)
		v = v.at(time.Second)
		require.Equal(t, want, v.Outage.Text)
		require.Len(t, v.Diagnoses, 1, "nothing competes with the cause: %s", want)
		require.Equal(t, strings.Contains(want, ". Wait"), v.Outage.Remedy == "", want)
		require.False(t, v.Readiness.Ready, want)
	}
}

func TestOutageKeepsItsBeginning(t *testing.T) {
	t.Parallel()
	start, last := time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC), &View{}
	tick := func(now, failedAt time.Duration, primary *Endpoint) *OutageView {
		v := &View{Tick: last.Tick + 1, TakenAt: start.Add(now), Primary: primary, facts: Facts{Deadline: now + 5*time.Second}}
		DateOutage(v, last, now, failedAt)
		last = v
		return v.at(now).Outage
	}
	tick(time.Second, 0, nil)
	require.Contains(t, tick(2*time.Second, 0, nil).Text, "(since 2026-01-02 03:04:01 UTC or earlier)")
	require.Nil(t, tick(3*time.Second, 0, &Endpoint{}))
	require.Equal(t, start.Add(8*time.Second), last.at(time.Minute).Outage.Since, "the view has expired")
	tick(7*time.Second, 4*time.Second, nil)
	require.Contains(t, tick(9*time.Second, 0, nil).Text, "(since 2026-01-02 03:04:04 UTC)")
}

func TestOutageHasTheRemedyOfThePrimarysObstacle(t *testing.T) {
	for code, obstructs := range map[string]bool{
		"primary_busy": true, "disk_full": true, "offline_mode": true, "max_connections": true, "too_many_connections": true,
		"no_new_connections": true, "writes_locked": true, "commits_wait": true, "disk_low": false,
	} {
		v := View{Tick: 1, Holder: HolderCanFailOver, facts: Facts{Outage: OutageFacts{Primary: "s1"}},
			Faults: []FaultView{{Code: code, Server: "s2", Remedy: "mend s2"}, {Code: code, Server: "s1", Remedy: "mend s1"}}}
		v.conclude()
		require.Equal(t, obstructs, v.Outage.Remedy == "Mend s1", code)
		require.Equal(t, obstructs, Obstacle(&v, "s1").Code == code, code)
	}
}

func TestFailedPrimaryIsNotBlamedOnItsName(t *testing.T) {
	v := View{Servers: []ServerView{{Name: "s1", Evidence: topology.NameResolution.String()}}}
	v.facts.Outage.Primary = "s1"
	require.Contains(t, diagnoser{&v}.primaryTrouble().Happened, "does not resolve")
	v.Operations.Failed = true
	require.Contains(t, diagnoser{&v}.primaryTrouble().Happened, "s1 has failed")
}
