package sim

import (
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
)

// incident is something ordinary that goes wrong in a simulated cluster.
type incident struct {
	name, story string
	cause       func(d *Drill)
	// code, if set, must be among the diagnoses of m1, so that -update cannot hide a cause that has stopped working.
	code string
	// servers is 3 by default. after is when the operator looks, by default 30 seconds after the cause.
	servers int
	after   time.Duration
	// both adds the output of m2, which begins as the secondary monitor.
	both bool
}

var incidents = []incident{
	{name: "replica_down", code: "down", story: "The replica s3 crashes.",
		cause: func(d *Drill) { d.Crash("s3") }},
	{name: "both_replicas_down", code: "too_few_servers", story: "Both replicas crash, so commits wait on s1 and the majority is lost.",
		cause: func(d *Drill) { d.Crash("s2", "s3") }},
	{name: "failovers_denied", code: "cannot_operate", story: "An audit revokes a privilege of the monitor. Then the primary crashes.",
		both: true, cause: func(d *Drill) { d.c.failFailovers("STOP ", 1227) }},
	{name: "failovers_fail", code: "primary_down", story: "The primary crashes, and the replicas refuse to stop replicating.",
		both: true, cause: func(d *Drill) { d.c.failFailovers("STOP ", 1105) }},
	{name: "spare_monitor_dies", story: "The daemon m2 dies, and only m1 is left.",
		cause: func(d *Drill) { d.c.killForGood(d.c.monitors[1]) }},
	{name: "last_monitor", code: "last_monitor", story: "The daemon m2 has been dead for more than ten minutes.",
		after: 11 * time.Minute, cause: func(d *Drill) { d.c.killForGood(d.c.monitors[1]) }},
	{name: "replica_stopped", code: "not_replicating", story: "An operator runs STOP SLAVE on s3.",
		cause: func(d *Drill) { d.StopReplication("s3") }},
	{name: "applier_error", code: "not_replicating", story: "The SQL thread of s3 stops at a duplicate key.",
		cause: func(d *Drill) { d.BreakApplier("s3") }},
	{name: "replica_lags", code: "lagging", story: "The replica s3 begins to apply more slowly than the clients write.",
		after: 3 * time.Minute, cause: func(d *Drill) { d.SlowApplier("s3") }},
	{name: "errant_write", code: "errant", story: "An operator writes on the replica s3, which stops with error 1950.",
		both: true, cause: func(d *Drill) { d.WriteAsRoot("s3") }},
	{name: "errant_write_replica_down", code: "errant", story: "An operator writes on the replica s3. Later s2 crashes.",
		cause: func(d *Drill) {
			d.WriteAsRoot("s3")
			d.Pass(time.Minute)
			d.Crash("s2")
		}},
	{name: "max_connections", code: "max_connections", story: "Clients use up max_connections on the primary.",
		both: true, cause: func(d *Drill) { d.UseUpConnections("s1") }},
	{name: "disk_full", code: "disk_full", story: "The disk of the primary fills up.",
		cause: func(d *Drill) { d.FillDisk("s1") }},
	{name: "read_lock", code: "writes_locked", story: "A backup takes a global read lock on the primary and keeps it.",
		cause: func(d *Drill) { d.HoldReadLock("s1") }},
	{name: "primary_down_paused", code: "paused", story: "The primary crashes while automatic operations are paused.",
		both: true, cause: func(d *Drill) {
			d.Command(monitor.Command{Action: monitor.ActPause})
			d.Crash("s1")
		}},
	{name: "after_failover", code: "failover_block", story: "The primary crashes, is replaced, and stays down.",
		both: true, cause: func(d *Drill) { d.Crash("s1") }},
	// With three servers, the monitors would also lose their majority.
	{name: "acknowledger_down", code: "acknowledger_down", story: "The primary crashes together with s3, which acknowledges commits.",
		servers: 5, cause: func(d *Drill) { d.Crash("s1", "s3") }},
	{name: "former_primary_diverged", code: "not_healed",
		story: "The primary is cut off and replaced. It returns with unconfirmed commits that no flashback can undo.",
		cause: func(d *Drill) {
			d.CutOff("s1", "s2", "s3", "m1", "m2")
			d.WriteIrreversibly("s1")
			d.Pass(time.Minute)
			d.Reconnect()
		}},
	{name: "commits_wait", code: "commits_wait", story: "An operator runs STOP SLAVE on both replicas, so commits wait on s1.",
		cause: func(d *Drill) {
			d.StopReplication("s2")
			d.StopReplication("s3")
		}},
	{name: "firewall", code: "down", story: "A firewall separates the host of m1 from s3, and the host of m2 from s2.",
		after: time.Minute, both: true, cause: func(d *Drill) {
			d.CutOff("m1", "s3")
			d.CutOff("m2", "s2")
		}},
	{name: "secondary_cut_off_from_primary", story: "A firewall separates the host of m2 from the primary.",
		both: true, cause: func(d *Drill) { d.CutOff("m2", "s1") }},
	{name: "secondary_misses_new_primary", story: "A firewall separates the host of m2 from s2, which then becomes the primary.",
		both: true, cause: func(d *Drill) {
			d.CutOff("m2", "s2")
			d.Pass(10 * time.Second)
			d.Command(monitor.Command{Action: monitor.ActSwitchover, Server: "s2"})
		}},
	{name: "maintenance", code: "maintenance", story: "An operator puts s3 into maintenance and stops the server.",
		cause: func(d *Drill) {
			d.Command(monitor.Command{Action: monitor.ActMaintenance, Server: "s3", Value: "on"})
			d.Crash("s3")
		}},
}
