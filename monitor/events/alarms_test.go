package events

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// scene gives a Deriver the views of a cluster in virtual time.
type scene struct {
	t   *testing.T
	d   Deriver
	v   monitor.View
	ops []operation.Record
}

func newScene(t *testing.T) *scene {
	s := &scene{t: t, v: calm()}
	s.v.TakenAt = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	s.v.Monitor.Timing = monitor.TimingView{IntervalMS: 1000, FailoverWorstMS: 10_000, SettleMS: 5000}
	s.expect(time.Minute)
	return s
}

// expect lets time pass, and requires exactly these alarms and all-clears.
func (s *scene) expect(d time.Duration, want ...string) (events []Event) {
	s.t.Helper()
	for end := s.v.TakenAt.Add(d); s.v.TakenAt.Before(end); s.v.TakenAt = s.v.TakenAt.Add(time.Second) {
		s.v.Tick++
		events = append(events, s.d.Next(copyOf(s.t, s.v), slices.Clone(s.ops))...)
	}
	alarms := []string{Outage, ServerDown, ServerUp, ReplicaDown, ReplicationStopped, ReplicationRuns, FaultRaised, FaultCleared,
		Alarm, AllClear, OutageEnded, ReplicaOverdue, ReplicaReturned, "failover_done", "switchover_failed"}
	events = slices.DeleteFunc(events, func(e Event) bool { return !slices.Contains(alarms, e.Name) })
	require.Equal(s.t, append([]string{}, want...), short(events))
	return events
}

func (s *scene) state(server int, labels ...string) { s.v.Servers[server-1].State = labels }

func (s *scene) fault(code, server string) {
	s.v.Faults = []monitor.FaultView{{Code: code, Server: server}}
}

func TestWorkOnAServerOnlyDelaysAlarms(t *testing.T) {
	for name, work := range map[string]func(s *scene, labels ...string){
		"maintenance": func(s *scene, labels ...string) { s.state(3, append(labels, "Maintenance")...) },
		"rebuild":     func(s *scene, labels ...string) { s.state(3, append(labels, "Rebuilding")...) },
		"restart":     func(s *scene, labels ...string) { s.state(3, labels...); s.v.Operations.Joining = []string{"s3"} },
	} {
		begin := func(t *testing.T) *scene {
			s := newScene(t)
			work(s, "Down")
			s.expect(time.Minute)
			return s
		}
		end := func(s *scene, labels ...string) { s.state(3, labels...); s.v.Operations.Joining = nil }
		t.Run(name+" goes well", func(t *testing.T) {
			s := begin(t)
			end(s, "Running")
			s.fault("not_replicating", "s3")
			s.expect(2 * time.Second)
			s.state(3, "Replica", "Running")
			s.v.Faults = nil
			s.expect(time.Minute)
		})
		t.Run(name+" leaves it down", func(t *testing.T) {
			s := begin(t)
			s.d = Deriver{} // the daemon has restarted meanwhile
			s.expect(time.Minute)
			end(s, "Down")
			s.expect(afterWork+time.Second, "server_down s3", "replica_down s3")
			s.expect(absenceGrace, "replica_overdue s3")
			end(s, "Replica", "Running")
			s.expect(time.Second, "server_up s3")
		})
		t.Run(name+" leaves it stopped", func(t *testing.T) {
			s := begin(t)
			work(s, "Running")
			s.fault("not_replicating", "s3")
			s.expect(time.Minute)
			end(s, "Running")
			s.expect(afterWork)
			s.expect(5*time.Second, "replication_stopped s3", "fault_raised s3 not_replicating")
		})
		t.Run(name+" excuses nothing else", func(t *testing.T) {
			s := begin(t)
			s.state(2, "Running")
			s.fault("writable_beside_primary", "s3")
			s.expect(time.Second, "replication_stopped s2", "fault_raised s3 writable_beside_primary")
		})
	}
}

func TestServerThatIsDownFromTheStartIsAnAlarm(t *testing.T) {
	s := newScene(t)
	s.d = Deriver{}
	s.state(2, "Down")
	s.state(3, "Down")
	s.expect(10 * time.Second)
	s.state(2, "Replica", "Running")
	s.expect(time.Hour, "server_up s2", "replica_down s3", "replica_overdue s3")
}

func TestRejoinThatKeepsFailingIsAnAlarm(t *testing.T) {
	s := newScene(t)
	s.state(3, "Running")
	s.v.Operations.Joining = []string{"s3"}
	s.ops = []operation.Record{{ID: "1", Kind: operation.Rejoin, To: "s3", Outcome: operation.Running}}
	s.expect(time.Minute)
	s.ops[0].Outcome = operation.Failed
	s.ops = slices.Insert(s.ops, 0, operation.Record{ID: "2", Kind: operation.Rejoin, To: "s3", Outcome: operation.Running})
	s.fault("not_joined", "s3")
	s.expect(afterWork)
	s.expect(time.Minute, "replication_stopped s3", "fault_raised s3 not_joined")
}

func TestMaintenanceEndsBeforeTheNextProbe(t *testing.T) {
	s := newScene(t)
	s.state(3, "Down", "Maintenance")
	s.expect(time.Minute)
	s.state(3, "Down")
	s.expect(2 * time.Second)
	s.state(3, "Replica", "Running")
	s.expect(time.Minute)
}

func TestFailedRebuildIsAnAlarm(t *testing.T) {
	s := newScene(t)
	s.state(3, "Rebuilding", "Down")
	s.expect(time.Minute)
	s.fault("rebuild_unfinished", "s3")
	s.expect(time.Second, "server_down s3", "replica_down s3", "fault_raised s3 rebuild_unfinished")
	s.expect(absenceGrace, "replica_overdue s3")
}

// A hook with only_primary_monitor would otherwise miss the failure of a host with a replica and the primary monitor.
func TestReplicaDownIsRepeatedAfterATakeover(t *testing.T) {
	for wait, want := range map[time.Duration][]string{5 * time.Second: {"replica_down s3"}, time.Minute: nil} {
		s := newScene(t)
		s.v.Monitor.Primary = false
		s.state(3, "Down")
		s.expect(wait, "server_down s3", "replica_down s3")
		s.v.Monitor.Primary = true
		s.expect(time.Minute, append(want, "replica_overdue s3")...)
	}
}

func TestAlarmsOfASwitchover(t *testing.T) {
	begin := func() *scene {
		s := newScene(t)
		s.v.Primary, s.v.Drain, s.v.Health = nil, &monitor.DrainView{Server: "s1", Hold: true}, monitor.HealthWarning
		s.state(2, "Running")
		s.state(3, "Running")
		s.expect(time.Minute) // switchover_timeout is long
		return s
	}
	s := begin()
	s.v.Primary, s.v.Drain = &monitor.Endpoint{Name: "s2"}, nil
	s.state(1, "Replica", "Running")
	s.state(2, "Primary", "Running")
	s.expect(2 * time.Second)
	s.expect(afterWork, "replication_stopped s3")

	s = begin()
	s.v.Health = monitor.HealthCritical
	s.expect(2*time.Second, "outage s1", "replication_stopped s2", "replication_stopped s3")

	s = begin()
	s.state(3, "Down")
	s.expect(time.Second, "server_down s3", "replica_down s3")
	s.expect(absenceGrace, "replica_overdue s3")
}

func TestFailoverIsOneAlarm(t *testing.T) {
	for _, downFirst := range []bool{true, false} {
		s := newScene(t)
		stopped := s.v.TakenAt
		s.v.Primary, s.v.Operations.Failed = nil, true
		s.state(2, "Running")
		s.fault("not_replicating", "s3")
		var before, after []string
		if after = []string{"server_down s1"}; downFirst {
			s.state(1, "Down")
			before, after = after, nil
		}
		s.expect(10*time.Second, before...)
		s.v.Primary, s.v.Operations.Failed, s.v.Faults = &monitor.Endpoint{Name: "s2"}, false, nil
		s.state(2, "Primary", "Running")
		s.ops = []operation.Record{{ID: "1", Kind: operation.Failover, From: "s1", To: "s2", Outcome: operation.Done, Reason: "s1 is dead",
			WritesStoppedAt: &stopped, WritesResumedAt: new(s.v.TakenAt), EndedAt: new(s.v.TakenAt), Warnings: []string{"s3 is late."}}}
		mail := s.expect(time.Second, "failover_done s2 s1>s2 done")[0]
		require.Equal(t, "s2 has replaced s1 as the primary. Writes stopped for 10s. Reason: s1 is dead. Warning: s3 is late.",
			mail.Reason[strings.LastIndex(mail.Reason, "\n")+1:])
		require.Equal(t, "s1 has failed, and s2 is the new primary", mail.Summary)
		s.state(1, "Down")
		s.expect(absenceGrace/2, after...)
		s.expect(3*time.Minute, "replica_overdue s1")
	}
}

func TestOutage(t *testing.T) {
	t.Run("the primary monitor restarts", func(t *testing.T) {
		s := newScene(t)
		s.v.Primary, s.v.Monitor.Primary, s.v.Monitor.Role = nil, false, election.Secondary
		s.expect(5 * time.Second)
		s.v.Primary, s.v.Monitor.Primary, s.v.Monitor.Role = calm().Primary, true, election.Settling
		s.fault("state_not_read", "")
		s.expect(time.Second)
		s.v.Faults, s.v.Monitor.Role = nil, election.Primary
		s.expect(time.Minute)
		s.v.Tick, s.v.Primary = 0, nil
		require.Equal(t, []string{"primary_lost s1 s1>"}, short(s.d.Next(s.v, nil)))
	})
	t.Run("no failover comes", func(t *testing.T) {
		s := newScene(t)
		s.v.Primary, s.v.Outage = nil, &monitor.OutageView{Text: "the cause"}
		s.fault("too_few_servers", "")
		s.expect(20 * time.Second)
		require.Equal(t, "the cause", s.expect(time.Minute, "outage s1", "fault_raised too_few_servers")[0].Reason)
		s.v.Primary = calm().Primary
		s.expect(3*time.Minute, "outage_ended s1")
	})
	t.Run("no failover may start", func(t *testing.T) {
		s := newScene(t)
		s.v.Operations.Failed, s.v.Operations.Paused = true, "by an operator"
		s.expect(2*time.Second, "outage s1")
	})
	t.Run("the primary crashes and returns", func(t *testing.T) {
		s := newScene(t)
		s.v.Primary = nil
		s.state(1, "Down")
		s.expect(3*time.Second, "server_down s1")
		s.v.Primary = calm().Primary
		s.state(1, "Primary", "Running")
		s.v.Servers[0].UptimeMS = new(int64(2000))
		require.Equal(t, "s1 took no writes, and has returned as the primary. The outage is over, and lasted at least 3s.",
			s.expect(time.Minute, "outage s1", "server_up s1")[0].Reason)
	})
	t.Run("the daemon starts", func(t *testing.T) {
		for allRebooted, want := range map[bool][]string{true: {"outage s1"}, false: nil} {
			s := newScene(t)
			s.d, s.v.Primary, s.v.Servers[0].ReadOnly = Deriver{}, nil, &allRebooted
			s.expect(7 * time.Second)
			s.v.Primary, s.v.Servers[0].ReadOnly = calm().Primary, new(false)
			s.expect(time.Minute, want...)
		}
	})
	t.Run("the monitor stands still", func(t *testing.T) {
		s := newScene(t)
		s.v.Primary = nil
		require.Equal(t, []string{"primary_lost s1 s1>"}, short(s.d.Next(s.v, nil)))
		s.v.Servers[0].ProbeAgeMS = 20_000
		require.Equal(t, []string{"outage s1", "alarm"}, short(s.d.Next(s.v, nil)))
		s.v.Primary, s.v.Health = calm().Primary, monitor.HealthOK
		s.expect(time.Minute, "outage_ended s1", "all_clear")
	})
	t.Run("a standby", func(t *testing.T) {
		s := newScene(t)
		s.v.Primary, s.v.Standby = nil, &monitor.StandbyView{}
		s.expect(time.Minute)
	})
}

func TestRepairOnlyDelaysAlarms(t *testing.T) {
	s := newScene(t)
	stop := func() {
		s.fault("errant", "s3")
		s.expect(2 * time.Second)
		s.state(3, "Running")
		s.fault("not_joined", "s3")
		s.v.Servers[2].Replication = []monitor.ReplicationView{{SQLError: "out-of-order sequence number"}}
		s.expect(15 * time.Second)
	}
	stop()
	s.v.Servers, s.v.Faults = calm().Servers, nil
	s.expect(time.Minute)
	stop()
	s.expect(15*time.Second, "replication_stopped s3", "fault_raised s3 not_joined")
}

func TestStoppedThreadIsOneFault(t *testing.T) {
	s := newScene(t)
	s.state(3, "Running")
	s.fault("not_replicating", "s3")
	s.expect(5*time.Second, "replication_stopped s3")
	s.v.Faults = append(s.v.Faults, monitor.FaultView{Code: "not_joined", Server: "s3"})
	s.expect(3*time.Minute, "fault_raised s3 not_joined")
	s.state(3, "Down")
	s.v.Faults = nil
	s.expect(5*time.Second, "server_down s3", "replica_down s3")
	s.state(3, "Replica", "Running")
	s.expect(3*time.Minute, "server_up s3", "replication_runs s3", "fault_cleared s3 not_joined", earlyReturn)
}

func TestOnlyTheLastSwitchoverOfAStopHookIsAnAlarm(t *testing.T) {
	for last, want := range map[string][]string{operation.Done: nil, operation.Undone: {"switchover_failed s2 s1>s2 undone"}} {
		s := newScene(t)
		s.v.Servers[0].Restarting = true
		for _, outcome := range []string{operation.Undone, last} {
			now := s.v.TakenAt
			s.ops = slices.Insert(s.ops, 0, operation.Record{ID: now.String(), Kind: operation.Switchover, From: "s1", To: "s2",
				Outcome: outcome, StartedAt: now, EndedAt: &now})
			s.expect(5 * time.Second)
		}
		s.expect(time.Minute, want...)
	}
}
