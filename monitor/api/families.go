package api

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue

// families are all metrics that are read off views.
var families = slices.Concat([]family{
	{name: "lockstep_build_info", help: "Always 1; labels give the Lockstep and Go versions.", kind: gauge, labels: []string{"version", "go_version"}},
}, monitorFamilies, operationFamilies, serverFamilies)

var monitorFamilies = []family{
	{name: "lockstep_cluster_info", help: "Always 1; labels give the monitor name and the quorum mode.", kind: gauge, labels: []string{"monitor", "quorum"},
		cluster: func(v *monitor.View, _ bool) []sample {
			return one(1, v.Monitor.Name, v.Monitor.Majority.Mode.String())
		}},
	{name: "lockstep_primary_known", help: "1 if a primary is advertised and its requests have not been held for a lease, 0 if not.",
		kind:    gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Service().Offered) }},
	{name: "lockstep_primary_valid_seconds", help: "Time left on the lease of the advertised primary; 0 if there is none.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample {
			if v.Primary == nil {
				return one(0)
			}
			return millis(v.ValidForMS)
		}},
	{name: "lockstep_primary_failed", help: "1 if the primary does not take writes and that counts towards a failover.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Operations.Failed) }},
	{name: "lockstep_monitor_live", help: "1 if the monitor has probed the servers within wait_timeout; if 0 its locks expire.", kind: gauge,
		cluster: func(_ *monitor.View, live bool) []sample { return yesNo(live) }},
	{name: "lockstep_monitor_primary", help: "1 if this is the primary monitor, settled or not.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Monitor.Primary) }},
	{name: "lockstep_monitor_role", help: "1 for the role that the monitor has, 0 for the others.", kind: gauge, labels: []string{"role"},
		cluster: func(v *monitor.View, _ bool) (out []sample) {
			for _, r := range []election.Role{election.Secondary, election.Settling, election.Primary} {
				out = append(out, yesNo(v.Monitor.Role == r, r.String())...)
			}
			return out
		}},
	{name: "lockstep_monitor_passive", help: "1 if the monitor only watches.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Monitor.Passive) }},
	{name: "lockstep_monitor_lease_seconds", help: "Time left on the lease of the lock majority; 0 without a majority.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return millis(v.Monitor.LeaseLeftMS) }},
	{name: "lockstep_monitor_interval_seconds", help: "The configured interval.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return millis(v.Monitor.Timing.IntervalMS) }},
	{name: "lockstep_monitor_wait_timeout_seconds", help: "Time after which a server releases the locks of an unreachable monitor.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return millis(v.Monitor.Timing.WaitTimeoutMS) }},
	{name: "lockstep_monitor_failover_after_seconds", help: "Time in which an unreachable primary reaches failcount.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return millis(v.Monitor.Timing.FailoverAfterMS) }},
	{name: "lockstep_ticks_total", help: "Completed ticks (rounds of probes).", kind: counter,
		cluster: func(v *monitor.View, _ bool) []sample { return one(float64(v.Tick)) }},
	{name: "lockstep_last_tick_duration_seconds", help: "Duration of the last tick, including its actions.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return one(v.TickMS / 1000) }},
	{name: "lockstep_last_tick_timestamp_seconds", help: "Unix time at which the last tick ended.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return one(float64(v.TakenAt.UnixMilli()) / 1000) }},
	{name: "lockstep_votes_held", help: "Votes, which are server locks, that this monitor holds.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return one(float64(v.Monitor.Majority.Held)) }},
	{name: "lockstep_votes_needed", help: "Votes that make a majority.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return one(float64(v.Monitor.Majority.Needed)) }},
	{name: "lockstep_votes_running", help: "Votes of the servers that answer.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return one(float64(v.Monitor.Majority.Running)) }},
	{name: "lockstep_votes_configured", help: "Votes of all configured servers.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return one(float64(v.Monitor.Majority.Total)) }},
	{name: "lockstep_faults", help: "Faults that an operator can fix, by code.", kind: gauge, labels: []string{"code"},
		cluster: func(v *monitor.View, _ bool) (out []sample) {
			count := map[string]int{}
			for _, f := range v.Faults {
				count[f.Code]++
			}
			for code, n := range count {
				out = append(out, one(float64(n), code)...)
			}
			return out
		}},
}

var operationFamilies = []family{
	{name: "lockstep_catch_up_seconds", help: "Time that the best successor needs for its backlog; absent without max_catch_up, or if unknown.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample {
			if v.Backlog.Server == "" {
				return nil
			}
			return millis(v.Backlog.CatchUpMS)
		}},
	{name: "lockstep_throttling", help: "1 while writes are slowed because of max_catch_up.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Backlog.Throttling) }},
	{name: "lockstep_operation_running", help: "1, labelled with the kind of the running operation that moves the primary; " +
		"absent if there is none.", kind: gauge, labels: []string{"kind"},
		cluster: func(v *monitor.View, _ bool) []sample {
			if v.Operations.Running == nil {
				return nil
			}
			return one(1, string(v.Operations.Running.Kind))
		}},
	{name: "lockstep_servers_joining", help: "Servers that are rejoining the primary.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return one(float64(len(v.Operations.Joining))) }},
	{name: "lockstep_servers_rebuilding", help: "Servers with an unfinished rebuild, running or not.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return one(float64(len(v.Operations.Rebuilding))) }},
	{name: "lockstep_auto_failover_enabled", help: "The setting auto_failover.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Operations.AutoFailover) }},
	{name: "lockstep_auto_rejoin_enabled", help: "The setting auto_rejoin.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Operations.AutoRejoin) }},
	{name: "lockstep_automatic_operations_paused", help: "1 if an operator has paused automatic operations.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Operations.Paused != "") }},
	{name: "lockstep_standby", help: "1 if the cluster only replicates from elsewhere, so that it has no primary.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Standby != nil) }},
	{name: "lockstep_failover_blocked", help: "1 if the last failover blocks another automatic one.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Operations.Blocked != "") }},
	{name: "lockstep_failover_ready", help: "1 if an automatic failover would end with a writable and complete primary.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Readiness.Ready) }},
	{name: "lockstep_failover_blockers", help: "Reasons why failover is not ready, by code.", kind: gauge, labels: []string{"code"},
		cluster: func(v *monitor.View, _ bool) (out []sample) {
			count := map[string]int{}
			for _, b := range v.Readiness.Blockers {
				count[b.Code]++
			}
			for code, n := range count {
				out = append(out, one(float64(n), code)...)
			}
			return out
		}},
	{name: "lockstep_failover_candidate_known", help: "1 if there is a server that could become the primary.", kind: gauge,
		cluster: func(v *monitor.View, _ bool) []sample { return yesNo(v.Operations.Next != "") }},
	{name: "lockstep_last_failover_outage_seconds", kind: gauge, history: lastFailoverOutage,
		help: "Time without writes in the history's last completed failover, including detection; absent if none or unknown."},
}

func lastFailoverOutage(records []operation.Record) []sample {
	i := slices.IndexFunc(records, func(r operation.Record) bool { return r.Kind == operation.Failover && r.Outcome == operation.Done })
	if i < 0 || records[i].WritesStoppedAt == nil || records[i].WritesResumedAt == nil {
		return nil
	}
	return millis(records[i].WritesResumedAt.Sub(*records[i].WritesStoppedAt).Milliseconds())
}

// labels of servers, each a value of lockstep_server_state.
var serverLabels = []string{topology.LabelPrimary, topology.LabelReplica, topology.LabelRelay, topology.LabelLagging, topology.LabelReadOnly,
	topology.LabelAuthError, topology.LabelMaintenance, topology.LabelDrained, topology.LabelRebuilding, topology.LabelRunning,
	topology.LabelDown,
	topology.LabelWitness}

var serverFamilies = []family{
	{name: "lockstep_server_info", help: "Always 1; labels describe the server.", kind: gauge, labels: []string{"address", "flavor", "version", "site"},
		server: func(_ *monitor.View, s *monitor.ServerView) []sample {
			return one(1, s.Address, s.Flavor, s.Version, s.Site)
		}},
	{name: "lockstep_server_up", help: "1 if the server answers.", kind: gauge,
		server: func(v *monitor.View, s *monitor.ServerView) []sample {
			return yesNo(slices.Contains(s.State, topology.LabelRunning) && !problemsOf(*v, s).Has(replica.Stale))
		}},
	{name: "lockstep_server_restarting", help: "1 during a restart that the stop hook has announced.", kind: gauge,
		server: func(_ *monitor.View, s *monitor.ServerView) []sample { return yesNo(s.Restarting) }},
	{name: "lockstep_server_primary", help: "1 for the advertised primary, 0 for the others.", kind: gauge,
		server: func(v *monitor.View, s *monitor.ServerView) []sample {
			return yesNo(v.Primary != nil && v.Primary.Name == s.Name)
		}},
	{name: "lockstep_server_state", help: "1 for each label that the server has, 0 for the others.", kind: gauge, labels: []string{"state"},
		server: func(_ *monitor.View, s *monitor.ServerView) (out []sample) {
			for _, l := range serverLabels {
				out = append(out, yesNo(slices.Contains(s.State, l), l)...)
			}
			return out
		}},
	{name: "lockstep_server_state_expected", help: "1 for each label that needs no attention, such as Lagging within a replication delay.",
		kind: gauge, labels: []string{"state"},
		server: func(_ *monitor.View, s *monitor.ServerView) (out []sample) {
			for _, l := range s.Expected {
				out = append(out, one(1, l)...)
			}
			return out
		}},
	{name: "lockstep_server_probe_age_seconds", help: "Age of the last response; absent if there was none.", kind: gauge,
		server: func(_ *monitor.View, s *monitor.ServerView) []sample {
			if s.ProbeAgeMS < 0 {
				return nil
			}
			return millis(s.ProbeAgeMS)
		}},
	{name: "lockstep_server_replication_lag_seconds", help: "How far a replica is behind the primary; absent if unknown.", kind: gauge,
		server: func(_ *monitor.View, s *monitor.ServerView) []sample {
			if s.LagMS == nil {
				return nil
			}
			return millis(*s.LagMS)
		}},
	{name: "lockstep_server_replication_running", help: "1 if a replication thread runs, 0 if not.", kind: gauge, labels: []string{"connection", "thread"},
		server: func(_ *monitor.View, s *monitor.ServerView) (out []sample) {
			seen := map[string]bool{}
			for _, r := range s.Replication {
				if !seen[r.Name] {
					out = append(out, yesNo(r.IO == "Yes", r.Name, "io")...)
					out = append(out, yesNo(r.SQL == "Yes", r.Name, "sql")...)
				}
				seen[r.Name] = true
			}
			return out
		}},
	{name: "lockstep_server_read_only", help: "1 if the server is read-only; absent if unknown.", kind: gauge,
		server: func(_ *monitor.View, s *monitor.ServerView) []sample { return known(s.ReadOnly) }},
	{name: "lockstep_server_lock_held", help: "1 if this monitor holds the server lock; absent if unknown.", kind: gauge,
		server: func(_ *monitor.View, s *monitor.ServerView) []sample { return known(s.LockHeld) }},
	{name: "lockstep_server_primary_lock_held", help: "1 if this monitor holds the primary lock on the server; absent if unknown.", kind: gauge,
		server: func(_ *monitor.View, s *monitor.ServerView) []sample { return known(s.PrimaryLockHeld) }},
	{name: "lockstep_server_votes", help: "The configured votes of the server.", kind: gauge,
		server: func(_ *monitor.View, s *monitor.ServerView) []sample { return one(float64(s.Votes)) }},
}
