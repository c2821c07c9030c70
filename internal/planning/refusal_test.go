package planning

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// refused is a cluster that an operation is refused for.
type refused struct {
	kind    operation.Kind
	code    string
	servers []topology.Server
	primary int
	policy  func(*operation.Policy)
	to      string
	history History
	had     map[string]gtid.Position
	gaps    map[string]evidence.Gap
	killed  gtid.Position
	past    Past
	from    string
	facts   func(*RebuildFacts)
	undo    func(*FlashbackFacts)
	noLogin map[string]string
	logins  map[string]OldLogin
	revoke  bool
	work    workload.Workload
	// text is a part of the reason.
	text string
	// forced is true where a person can override the refusal; plan is true where
	// there is a plan then.
	forced, plan bool
}

func refusals() map[string]refused {
	dead := server(1, down)
	two, three := replica(2, 1, lost), replica(3, 1, lost)
	parted := replica(2, 1, lost, received("0-2-101"), func(s *topology.Server) { s.CurrentPos = position("0-2-101") })
	before := func(s *topology.Server) { s.SentAt, s.DoneAt = start-30*1e6, start-20*1e6 }
	busy := func(code, text string, work workload.Workload) refused {
		return refused{kind: operation.Switchover, code: code, servers: list(server(1), replica(2, 1)), work: work, text: text,
			forced: true, plan: true}
	}
	doing := func(kind workload.Kind) []workload.Client {
		return []workload.Client{{ID: 7, User: "root", Host: "h", Kind: kind, Running: time.Minute}}
	}
	noAccount := func(p *operation.Policy) { p.ReplicationUser = "" }
	unknown := func(s *topology.Server) { s.ReplicationKnown = false }
	unfinished := func(s *topology.Server) { s.Rebuilding = "its data is being replaced by that of s2" }
	out := map[string]refused{
		"failover without an account": {kind: operation.Failover, code: "no_replication_user", servers: list(dead, two),
			policy: noAccount, text: "no replication account is configured"},
		"failover of an unknown primary": {kind: operation.Failover, code: "no_primary", servers: list(dead, two), primary: -1,
			text: "not known which server"},
		"failover without a candidate": {kind: operation.Failover, code: "no_candidate", servers: list(dead,
			replica(2, 1, mustNot), replica(3, 1, down)), text: "s2: its promotion rule is must_not; s3: connection refused"},
		"failover to one of another source": {kind: operation.Failover, code: "not_a_replica",
			servers: list(dead, two, server(3, readOnly)), to: "s3", text: "s3 does not replicate from s1"},
		"failover to an unfit one": {kind: operation.Failover, code: "unfit", servers: list(dead, two, replica(3, 1, lost,
			mustNot)), to: "s3", text: "s3 should not be promoted: its promotion rule is must_not", forced: true, plan: true},
		"failover to one that is down": {kind: operation.Failover, code: "target_down",
			servers: list(dead, two, replica(3, 1, silent)), to: "s3", text: "s3 cannot be promoted: timed out"},
		"failover to another than was promoted": {kind: operation.Failover, code: "promoted_already", servers: list(dead, server(2), three),
			to: "s3", text: "s2 was promoted already"},
		"failover, an unfit one has more": {kind: operation.Failover, code: "replica_ahead",
			servers: list(dead, two, replica(3, 1, lost, domainFilter, received("0-1-105"))),
			text:    "s3 has received more from s1 than s2 has", forced: true, plan: true},
		"failover, one without GTID has more": {kind: operation.Failover, code: "replica_ahead",
			servers: list(dead, replica(2, 1, lost, link(func(r *topology.Replication) { r.ReadFile, r.ReadPos = "bin.999", 900 })),
				replica(3, 1, lost, link(func(r *topology.Replication) {
					r.UsesGTID, r.ReadAhead, r.ReadFile, r.ReadPos = false, true, "bin.1000", 4
				}))), text: "s3 has received more from s1 than s2 has", forced: true, plan: true},
		"failover, more is behind a relay that is down": {kind: operation.Failover, code: "replica_ahead",
			servers: list(dead, two, replica(3, 1, down), replica(4, 3, lost, received("0-1-105"))),
			text:    "s4 has received more from s1 through s3 than s2 has", forced: true, plan: true},
		"switchover with an external default": {kind: operation.Switchover, code: "external_default",
			servers: list(server(1, external("")), replica(2, 1)),
			text:    "the default replication connection of s1 points to 203.0.113.9:3306"},
		"failover while another cluster is ahead": {kind: operation.Failover, code: "elsewhere_ahead",
			servers: list(dead, two,
				server(4, readOnly, func(s *topology.Server) { s.SlavePos, s.CurrentPos = position("0-4-900"), position("0-4-900") })),
			text: "s4, which does not replicate from s1, has replicated 0-4-900, which s2 lacks", forced: true, plan: true},
		"failover while another way is ahead": {kind: operation.Failover, code: "elsewhere_ahead",
			servers: list(server(1, down, func(s *topology.Server) { s.BinlogState = state("0-1-101") }), replica(2, 1, lost,
				applied("0-1-101"), received("0-1-101"), func(s *topology.Server) { s.BinlogState = state("0-1-101") }),
				server(3, readOnly, func(s *topology.Server) {
					s.SlavePos, s.CurrentPos, s.BinlogState = position("0-4-90"), position("0-4-90"), state("0-1-89,0-4-90")
				})), text: "s3, which does not replicate from s1, has replicated 0-4-90, which s2 lacks", forced: true, plan: true},
		"failover while another way has an earlier number": {kind: operation.Failover, code: "elsewhere_ahead",
			servers: list(server(1, down, func(s *topology.Server) { s.BinlogState = state("0-1-194") }),
				replica(2, 1, lost, applied("0-1-176"), received("0-1-194"), func(s *topology.Server) { s.BinlogState = state("0-1-176") }),
				server(4, readOnly, func(s *topology.Server) {
					s.SlavePos, s.CurrentPos, s.BinlogState = position("0-3-185"), position("0-3-185"), state("0-1-176,0-3-185")
				})), text: "s4, which does not replicate from s1, has replicated 0-3-185, which s2 lacks", forced: true, plan: true},
		"failover while another has logged more": {kind: operation.Failover, code: "elsewhere_ahead", servers: list(dead, two, server(4),
			replica(5, 4, func(s *topology.Server) { s.BinlogPos, s.BinlogState = position("0-4-101"), state("0-1-100,0-4-101") })),
			text: "s5, which does not replicate from s1, has replicated 0-4-101, which s2 lacks", forced: true, plan: true},
		"failover while another has received more": {kind: operation.Failover, code: "elsewhere_ahead",
			servers: list(dead, two, server(4), replica(5, 4, received("0-4-101"))),
			text:    "s5, which does not replicate from s1, has replicated 0-4-101, which s2 lacks", forced: true, plan: true},
		"failover after a killed wait": {kind: operation.Failover, code: "unacknowledged_commits",
			text:    "no replica has its transactions up to 0-1-101",
			servers: list(dead, two, three), killed: position("0-1-101"), forced: true, plan: true},
		"failover while an acknowledger is down": {kind: operation.Failover, code: "acknowledger_down",
			text:    "s3 does not answer (timed out)",
			servers: list(server(1, down, strong), replica(2, 1, lost, acknowledges), replica(3, 1, silent, acknowledges)),
			gaps:    gapOf("s3", evidence.Unreachable, ""), forced: true, plan: true},
		"failover after an acknowledger has restarted": {kind: operation.Failover, code: "relay_log_lost", text: "s3 has restarted",
			servers: list(server(1, down, strong), replica(2, 1, lost, acknowledges), replica(3, 1, lost, acknowledges)),
			gaps:    gapOf("s3", evidence.Discarded, ""), forced: true, plan: true},
		"failover to nobody": {kind: operation.Failover, code: "no_such_server", servers: list(dead, two), to: "s9",
			text: "s9 is not a server that could be promoted"},
		"failover to the primary": {kind: operation.Failover, code: "no_such_server", servers: list(dead, two), to: "s1",
			text: "s1 is not a server that could be promoted"},
		"failover, the primary before has more": {kind: operation.Failover, code: "elsewhere_ahead",
			servers: list(server(1, down, func(s *topology.Server) { s.BinlogState = state("0-9-101,0-1-102") }), two,
				server(4, readOnly, func(s *topology.Server) { s.BinlogState = state("0-9-101") })),
			text: "s4, which does not replicate from s1, has 0-9-101, which s1 had too and s2 lacks", forced: true, plan: true},
		"failover to one that is behind": {kind: operation.Failover, code: "behind", servers: list(dead,
			replica(2, 1, lost, received("0-1-105")), three), to: "s3", text: "s3 has received less than s2", forced: true, plan: true},
		"failover with relay log, abort": {kind: operation.Failover, code: "relay_log",
			servers: list(dead, replica(2, 1, lost, applied("0-1-95"))), policy: func(p *operation.Policy) {
				p.RelayLog = operation.RelayLogAbort
			}, text: "s2 has yet to apply 5 transactions", forced: true, plan: true},
		"failover to who was made writable after that": {kind: operation.Failover, code: "thrown_away",
			servers: list(dead, server(2), three), had: map[string]gtid.Position{"s2": position("0-1-101")},
			text: "s2 had received 0-1-101 from s1 and has discarded it, and s2 does not have it", forced: true, plan: true},
		"failover after relay log was thrown away": {kind: operation.Failover, code: "thrown_away", servers: list(dead, two, three),
			had:  map[string]gtid.Position{"s3": position("0-1-101")},
			text: "s3 had received 0-1-101 from s1 and has discarded it, and s2 does not have it", forced: true, plan: true},
		"failover, the target has lost what it wrote": {kind: operation.Failover, code: "replica_ahead",
			servers: list(dead, two, replica(3, 2, lost, received("0-2-105"))), text: "s3 has received more from s1 through s2 than s2 has",
			forced: true, plan: true},
		"failover, more is on one that is down": {kind: operation.Failover, code: "replica_ahead_down",
			servers: list(dead, two, replica(3, 1, down, received("0-1-101"))),
			text:    "s3, which does not answer (connection refused), has received more from s1 than s2 has", forced: true, plan: true},

		"failover after replication was broken": {kind: operation.Failover, code: "stale", servers: list(dead, two, three),
			past: Past{position("0-1-101"), 61 * second}, text: "s2 lacks transactions that s1 had committed 1m1s before its last response",
			forced: true, plan: true},
		"failover to one of two that parted": {kind: operation.Failover, code: "diverged", servers: list(dead, parted, replica(3, 1,
			lost, received("0-1-101"), applied("0-1-101"))), to: "s3", text: "promoting s3 loses transactions", forced: true, plan: true},
		"failover to either of two that parted": {kind: operation.Failover, code: "no_candidate", servers: list(dead, parted, replica(3, 1,
			lost, received("0-1-101"), applied("0-1-101"))), text: "; s3 has 0-1-101"},
		"failover to either side of a fork": {kind: operation.Failover, code: "diverged", text: "s2 has 0-1-21 and has logged",
			servers: list(unseen(1), restartedWith(2, "0-2-16,0-1-21"), restartedWith(3, "0-2-36"))},

		"switchover without an account": {kind: operation.Switchover, code: "no_replication_user",
			servers: list(server(1), replica(2, 1)), policy: noAccount, text: "no replication account is configured"},
		"switchover without a primary": {kind: operation.Switchover, code: "no_primary", servers: list(server(1), replica(2, 1)),
			primary: -1, text: "no primary to switch over from"},
		"switchover of one that is down": {kind: operation.Switchover, code: "primary_down",
			servers: list(server(1, silent), replica(2, 1)), text: "the primary s1 does not answer: timed out"},
		"switchover without a binary log": {kind: operation.Switchover, code: "no_binlog",
			servers: list(server(1, func(s *topology.Server) { s.LogBin = topology.No }), replica(2, 1)), text: "s1 has no binary log"},
		"switchover to the primary": {kind: operation.Switchover, code: "is_primary", servers: list(server(1), replica(2, 1)),
			to: "s1", text: "s1 is the primary already"},
		"switchover without a candidate": {kind: operation.Switchover, code: "no_candidate",
			servers: list(server(1), replica(2, 1, maintenance)), text: "s2: it is in maintenance"},
		"switchover to one of another source": {kind: operation.Switchover, code: "not_a_replica",
			servers: list(server(1), replica(2, 1), replica(3, 2)), to: "s3", text: "s3 does not replicate from s1"},
		"rejoin with a damaged table": {kind: operation.Rejoin, code: "damaged_table", to: "s2", text: "crashed", forced: true, plan: true,
			servers: list(server(1), replica(2, 1, before, alone, func(s *topology.Server) {
				s.Barred = topology.Fault{Code: "damaged_table", Text: "a table is marked as crashed", Remedy: "repair it"}
			}))},
		"new password for the last acknowledger": {kind: operation.Rejoin, code: "no_acknowledger", to: "s2",
			servers: list(server(1, func(s *topology.Server) { s.SemiSync.PrimaryOn = true }),
				replica(2, 1, func(s *topology.Server) { s.SemiSync.ReplicaOn = true })),
			logins: map[string]OldLogin{"s2": {Source: "s1", Replaceable: true}}, text: "s1 needs the acknowledgements of s2",
			forced: true, plan: true},
		"the only acknowledger could return to a silent primary": {kind: operation.Failover, code: "no_acknowledger", forced: true,
			plan:    true,
			servers: list(server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges, down)),
			text:    "s3 cannot follow s2 now"},
		"switchover to one without IO": {kind: operation.Switchover, code: "not_receiving",
			servers: list(server(1), replica(2, 1, lost)), text: "s2 receives nothing from s1: IO thread Connecting"},
		"switchover to one with a full disk": {kind: operation.Switchover, code: "low_disk",
			servers: list(server(1), replica(2, 1, func(s *topology.Server) { s.LowDisk = "little is free" })), text: "s2: little is free",
			forced: true, plan: true},
		"switchover beside XA": {kind: operation.Switchover, code: "prepared",
			servers: list(server(1, func(s *topology.Server) { s.Prepared = 2 }), replica(2, 1)),
			text:    "transactions are prepared on s1 (XA; 2 of them)", forced: true, plan: true},
		"switchover of one with a full disk": {kind: operation.Switchover, code: "disk_full",
			servers: list(server(1, func(s *topology.Server) { s.NoSpace = true }), replica(2, 1)),
			text:    "the disk of the primary s1 is full"},
		"switchover from one that filters": {kind: operation.Switchover, code: "not_all_logged",
			servers: list(server(1, func(s *topology.Server) { s.LogFilter = "binlog_do_db = shop" }), replica(2, 1)),
			text:    "s1 does not log all databases (binlog_do_db = shop): s2 lacks what is not logged", forced: true, plan: true},
		"switchover to one without the account": {kind: operation.Switchover, code: "login_refused",
			servers: list(server(1), replica(2, 1)), noLogin: map[string]string{"s2": "Access denied"},
			text: "s2 refuses the replication account: nothing could replicate from it (Access denied)", forced: true, plan: true},
		"switchover with an uncovered host": {kind: operation.Switchover, code: "replication_host", text: "s2 is not covered",
			forced: true, plan: true,
			servers: list(server(1, func(s *topology.Server) {
				s.Faults = []topology.Fault{{Code: "replication_host", Text: "s2 is not covered", Remedy: "create the account"}}
			}), replica(2, 1))},
		"switchover with too few to acknowledge": {kind: operation.Switchover, code: "cannot_commit", text: "commits on s2 would hang",
			forced: true, plan: true,
			servers: list(server(1, strong, func(s *topology.Server) { s.SemiSync.WaitCount = 2 }), replica(2, 1),
				replica(3, 1, maintenance))},
		"switchover to one without the plugin": {kind: operation.Switchover, code: "semi_sync_plugin", text: "s2 lacks a semi-sync plugin",
			forced: true, plan: true,
			servers: list(server(1, strong), replica(2, 1, func(s *topology.Server) { s.SemiSync.Known = false }))},
		"revocation beside a replica in maintenance": {kind: operation.Failover, revoke: true, code: "cannot_revoke",
			text:    "s3 cannot follow s2",
			servers: list(server(1, silent, strong), two, replica(3, 1, lost, maintenance))},
		"switchover from one that is locked": {kind: operation.Switchover, code: "primary_locked",
			servers: list(server(1, func(s *topology.Server) { s.Locked = true }), replica(2, 1)),
			text:    "a dump or another session has locked s1", forced: true, plan: true},
		"switchover during a backup": busy("backup", "a backup is running on s1", workload.Workload{Backup: true}),
		"switchover that kills a dump": busy("backup", "would be killed: root@h, connection 7",
			workload.Workload{Running: doing(workload.Dump), Ended: doing(workload.Other)}),
		"switchover that may cut a dump": busy("backup", "dump is running on s1:", workload.Workload{Running: doing(workload.Dump)}),
		"switchover during an online copy": busy("schema_change", "would fail: root@h, connection 7",
			workload.Workload{Running: doing(workload.OnlineCopy)}),
		"switchover between two chunks": busy("schema_change", "it has filled db._t_new",
			workload.Workload{Copies: []string{"db._t_new"}}),
		"switchover during a long ALTER": busy("schema_change", "running on s1 for 1m0s",
			workload.Workload{Running: doing(workload.SchemaChange)}),
		"switchover to one that is locked": {kind: operation.Switchover, code: "locked",
			servers: list(server(1), replica(2, 1, func(s *topology.Server) { s.Locked = true })),
			text:    "a backup or another session has locked s2", forced: true, plan: true},
		"switchover to one with a forged lock": {kind: operation.Switchover, code: "forged_primary_lock",
			servers: list(server(1), replica(2, 1, func(s *topology.Server) { s.ForgedLock = 7 })),
			text:    "connection 7, which is not a monitor, holds the primary lock of s2", forced: true, plan: true},
		"switchover to an unfit one": {kind: operation.Switchover, code: "unfit",
			servers: list(server(1), replica(2, 1, mustNot)), to: "s2", text: "s2 should not be promoted: its promotion rule is must_not",
			forced: true, plan: true},
		"switchover to one that is down": {kind: operation.Switchover, code: "target_down",
			servers: list(server(1), replica(2, 1, down)), to: "s2", text: "s2 cannot be promoted: connection refused"},
		"switchover to nobody": {kind: operation.Switchover, code: "no_such_server",
			servers: list(server(1), replica(2, 1)), to: "s9", text: `there is no server "s9"`},
		"rejoin without an account": {kind: operation.Rejoin, code: "no_replication_user", servers: list(server(1),
			replica(2, 1, before, alone)), to: "s2", policy: noAccount, text: "no replication account is configured"},
		"rejoin of nobody": {kind: operation.Rejoin, code: "no_such_server", servers: list(server(1)), to: "s9",
			text: `there is no server "s9"`},
		"rejoin of the primary": {kind: operation.Rejoin, code: "is_primary", servers: list(server(1)), to: "s1",
			text: "s1 is the primary"},
		"rejoin without a primary": {kind: operation.Rejoin, code: "no_primary",
			servers: list(server(1), replica(2, 1, before, alone)), primary: -1, to: "s2", text: "no primary to rejoin"},
		"rejoin with a read-only primary": {kind: operation.Rejoin, code: "no_primary",
			servers: list(server(1, readOnly), replica(2, 1, before, alone)), to: "s2", text: "no primary to rejoin"},
		"rejoin that was looked at last": {kind: operation.Rejoin, code: "too_early", servers: list(server(1), replica(2, 1, alone)),
			to: "s2", text: "s1 has to be probed again after s2"},
		"rejoin of one that is down": {kind: operation.Rejoin, code: "target_down",
			servers: list(server(1), replica(2, 1, before, alone, down)), to: "s2", text: "s2 does not answer: connection refused"},
		"rejoin in maintenance": {kind: operation.Rejoin, code: "maintenance", servers: list(server(1),
			replica(2, 1, before, alone, maintenance)), to: "s2", text: "s2 is in maintenance", forced: true, plan: true},
		"rejoin in a rescue mode": {kind: operation.Rejoin, code: "rescue_mode", servers: list(server(1),
			replica(2, 1, before, alone, func(s *topology.Server) { s.Rescue.Level = 1 })),
			to: "s2", text: "innodb_force_recovery=1", forced: true, plan: true},
		"rejoin in an unknown state": {kind: operation.Rejoin, code: "replication_unknown",
			servers: list(server(1), replica(2, 1, before, alone, unknown)), to: "s2", text: "the replication state of s2 cannot be read"},
		"rejoin of one with two sources": {kind: operation.Rejoin, code: "several_sources", servers: list(server(1),
			replica(2, 3, before, external("dc2")), server(3)), to: "s2", text: "s2 has 2 replication connections"},
		"rejoin of an empty server": {kind: operation.Rejoin, code: "empty",
			servers: list(server(1), server(2, readOnly, before, func(s *topology.Server) {
				s.CurrentPos, s.SlavePos, s.BinlogPos, s.BinlogState = gtid.Position{}, gtid.Position{}, gtid.Position{}, gtid.State{}
			})), to: "s2", text: "s2 has no transactions at all", forced: true, plan: true},
		"rejoin with a binary log ahead of the tables": {kind: operation.Rejoin, code: "position_unsure", to: "s2", forced: true,
			plan:    true,
			servers: list(server(1), server(2, readOnly, before, func(s *topology.Server) { s.SlavePos = position("0-1-60") })),
			text:    "s2 has logged 0-1-100 beyond its gtid_slave_pos"},
		"rejoin of a restored server": {kind: operation.Rejoin, code: "position_unsure",
			servers: list(server(1), server(2, readOnly, before, func(s *topology.Server) {
				s.LogReplicaWrites, s.SlavePos, s.CurrentPos, s.BinlogPos, s.BinlogState = topology.Yes, position("0-1-60"),
					position("0-1-60"), gtid.Position{}, gtid.State{}
			})), to: "s2", text: "s2 is at 0-1-60, but its binary log has none of that", forced: true, plan: true},
		"rejoin of a member": {kind: operation.Rejoin, code: "already_joined",
			servers: list(server(1), replica(2, 1, before)), to: "s2", text: "s2 replicates from s1 already", forced: true, plan: true},
		"rejoin with transactions of its own": {kind: operation.Rejoin, code: "errant",
			servers: list(server(1),
				server(2, before, func(s *topology.Server) {
					s.BinlogState, s.CurrentPos = state("0-1-100,0-2-101"), position("0-2-101")
				})), to: "s2", text: "s2 has transactions that s1 never had, up to 0-2-101 in each domain"},
		"rejoin of one that needs purged logs": {kind: operation.Rejoin, code: "gtid",
			servers: list(server(1), replica(2, 1, before, alone, applied("0-1-20"))), to: "s2",
			history: History{Oldest: position("0-1-50"), Known: true},
			text:    "s2 cannot replicate from s1: the upstream has purged its binlogs up to 0-1-50"},
		"rejoin of another flavour": {kind: operation.Rejoin, code: "other_flavor",
			servers: list(server(1, executed(oneUUID, oneUUID+":1-9")), server(2, before)), to: "s2",
			text: "s2 is mariadb, and the primary s1 is mysql"},
		"rejoin without GTIDs": {kind: operation.Rejoin, code: "gtid_mode",
			servers: list(server(1, executed(oneUUID, oneUUID+":1-9")), server(2, before, executed(twoUUID, ""),
				func(s *topology.Server) { s.GTIDMode = "OFF" })), to: "s2", text: "s2 has gtid_mode OFF"},
		"rejoin with errant MySQL GTIDs": {kind: operation.Rejoin, code: "errant",
			servers: list(server(1, executed(oneUUID, oneUUID+":1-9")),
				server(2, before, executed(twoUUID, oneUUID+":1-9,"+twoUUID+":1-3"))), to: "s2",
			text: "s2 has transactions that s1 never had, " + twoUUID + ":1-3: it cannot rejoin"},
		"rejoin of one whose unsynchronized log lacks its own": {kind: operation.Rejoin, code: "binlog_unsynced",
			text: "would be applied twice",
			servers: list(server(1, logged("0-1-100,0-2-300")), replica(2, 1, before, alone, applied("0-2-299"),
				func(s *topology.Server) { s.Durability.SyncBinlog = topology.No })), to: "s2", forced: true, plan: true},
		"rejoin of one installed anew": {kind: operation.Rejoin, code: "gtid",
			servers: list(server(1, logged("0-1-100,0-2-300")),
				server(2, before, logged("0-2-3"), func(s *topology.Server) {
					s.CurrentPos, s.SlavePos = position("0-2-3"), gtid.Position{}
				})), to: "s2",
			text: "s2 had written up to 0-2-300, and has 3 transactions of its own now: it seems to have been reinstalled"},
		"rejoin of one that skips its own": {kind: operation.Rejoin, code: "gtid",
			servers: list(server(1, logged("0-1-100,0-2-300")),
				replica(2, 1, before, alone, applied("0-2-299"), version("10.5.29-MariaDB"))), to: "s2",
			text: "s2 has written 0-2-300 itself and lacks it: before MariaDB 10.6 a replica skips that"},
		"rejoin of a MySQL one that does": {kind: operation.Rejoin, code: "gtid",
			servers: list(server(1, executed(oneUUID, oneUUID+":1-9,"+twoUUID+":1-5")),
				server(2, before, executed(twoUUID, oneUUID+":1-9,"+twoUUID+":1-3"))), to: "s2",
			text: "s2 has written " + twoUUID + ":4-5 itself and lacks it: a replica skips events with its own server_id"},
		"rejoin without purged MySQL GTIDs": {kind: operation.Rejoin, code: "gtid",
			servers: list(server(1, executed(oneUUID, oneUUID+":1-9"), func(s *topology.Server) { s.Purged = s.BinlogState.Set() }),
				server(2, before, executed(twoUUID, oneUUID+":1-5"))), to: "s2",
			text: "s2 cannot replicate from s1: the source has purged " + oneUUID + ":6-9"},

		"reset beside an outside reader": {kind: operation.ResetReplication, code: "binlog_in_use", servers: list(server(1), replica(2, 1)),
			work: workload.Workload{OutsideReaders: map[string][]string{"s2": {"a reader"}}}, text: "s2 cannot delete its binary logs"},
		"reset with a delayed replica": {kind: operation.ResetReplication, code: "delayed",
			servers: list(server(1), replica(2, 1, func(s *topology.Server) { s.Replication[0].Delay = 3600 })),
			text:    "s2 is a delayed replica: it would lack what it has yet to apply", forced: true, plan: true},
		"reset with one that is far behind": {kind: operation.ResetReplication, code: "lagging",
			servers: list(server(1), replica(2, 1, func(s *topology.Server) { s.Replication[0].Seconds = 11 })),
			text:    "s2 is more than switchover_timeout (10s) behind", forced: true, plan: true},
		"reset with one that has stopped": {kind: operation.ResetReplication, code: "data_differ",
			servers: list(server(1), replica(2, 1, threads("No", "No"), applied("0-1-90"))),
			text:    "s2 does not replicate, and has applied only 0-1-90 of 0-1-100", forced: true, plan: true},
		"reset without an account": {kind: operation.ResetReplication, code: "no_replication_user", servers: list(server(1)),
			policy: noAccount, text: "no replication account is configured"},
		"reset to nobody": {kind: operation.ResetReplication, code: "no_such_server", servers: list(server(1)), to: "s9",
			text: `there is no server "s9"`},
		"reset without a primary": {kind: operation.ResetReplication, code: "no_primary", servers: list(server(1)), primary: -1,
			text: "no server is named"},
		"reset to one that is down": {kind: operation.ResetReplication, code: "target_down", servers: list(server(1, silent)),
			text: "s1 does not answer: timed out"},
		"reset while one is down": {kind: operation.ResetReplication, code: "server_down", servers: list(server(1),
			replica(2, 1, down)), text: "s2 does not answer and would keep its old history", forced: true, plan: true},
		"reset though another has more": {kind: operation.ResetReplication, code: "data_differ", servers: list(server(1),
			replica(2, 1, applied("0-1-101"), probedFirst)), text: "s2 has applied 0-1-101, and s1 only 0-1-100", forced: true, plan: true},
		"reset though another is astray": {kind: operation.ResetReplication, code: "data_differ", servers: list(server(1),
			replica(2, 1, applied("0-2-99"))), text: "s2 has applied 0-2-99, and s1 only 0-1-100", forced: true, plan: true},
		"failover to one that is rebuilt": {kind: operation.Failover, code: "rebuilding",
			servers: list(dead, two, replica(3, 1, lost, unfinished)), to: "s3", text: "s3: its data is being replaced"},
		"switchover to one that is rebuilt": {kind: operation.Switchover, code: "rebuilding",
			servers: list(server(1), replica(2, 1, unfinished)), to: "s2", text: "s2: its data is being replaced"},
		"rejoin of one that is rebuilt": {kind: operation.Rejoin, code: "rebuilding",
			servers: list(server(1), replica(2, 1, before, alone, unfinished)), to: "s2", text: "s2: its data is being replaced"},
		"reset while one is rebuilt": {kind: operation.ResetReplication, code: "rebuilding",
			servers: list(server(1), replica(2, 1, unfinished)), text: "s2: its data is being replaced"},
		"reset to one with must_not": {kind: operation.ResetReplication, code: "unfit",
			servers: list(server(1), replica(2, 1, mustNot)), to: "s2", text: "s2 should not be promoted: its promotion rule is must_not",
			forced: true, plan: true},
		"reset to one in maintenance": {kind: operation.ResetReplication, code: "unfit", servers: list(server(1),
			replica(2, 1, maintenance)), to: "s2", text: "s2 should not be promoted: it is in maintenance", forced: true, plan: true},

		"failover to a witness": {kind: operation.Failover, code: "witness", to: "s3", text: "it is a witness",
			servers: list(dead, two, replica(3, 1, lost, func(s *topology.Server) { s.Witness = true }))},
		"switchover to a witness": {kind: operation.Switchover, code: "witness", to: "s2", text: "it is a witness",
			servers: list(server(1), replica(2, 1, func(s *topology.Server) { s.Witness = true }))},

		"switchover from a read-only primary to one that lags": {kind: operation.Switchover, code: "lagging",
			servers: list(server(1, func(s *topology.Server) { s.ReadOnly = topology.Yes }),
				replica(2, 1, link(func(r *topology.Replication) { r.Seconds = 11 }))),
			text: "s2 is 11 s behind, and switchover_timeout is 10s"},

		"switchover with a running feed": {kind: operation.Switchover, code: "external_source",
			servers: list(server(1, external("dc2")), replica(2, 1)),
			text:    "s1 replicates from 203.0.113.9:3306, outside the cluster"},
		"switchover with a stopped feed": {kind: operation.Switchover, code: "external_source",
			servers: list(server(1, stoppedFeed("dc2")), replica(2, 1)),
			text:    "of s1 from 203.0.113.9:3306, outside the cluster", forced: true, plan: true},
	}
	maps.Copy(out, rebuildRefusals())
	maps.Copy(out, keepRefusals())
	maps.Copy(out, flashbackRefusals())
	maps.Copy(out, relocateRefusals())
	maps.Copy(out, gapRefusals(before))
	maps.Copy(out, unreplicableRefusals())
	return out
}

func (x refused) planned(force bool) (Plan, error) {
	c := cluster(x.servers...)
	c.Primary, c.Had, c.Past, c.NoLogin, c.Gaps = x.primary, x.had, x.past, x.noLogin, x.gaps
	c.Unacknowledged = x.killed
	c.Workload, c.OldLogins = x.work, x.logins
	p := policy()
	if x.policy != nil {
		p = policy(x.policy)
	}
	r := Request{Kind: x.kind, To: x.to, From: x.from, Force: force}
	if x.kind == operation.Rebuild {
		f := facts()
		if x.facts != nil {
			x.facts(&f)
		}
		if x.policy == nil {
			p = policy(copied)
		}
		return PlanRebuild(c, p, r, f)
	}
	if x.kind == operation.Flashback {
		return planFlashback(c, p, r, x.undo)
	}
	if x.kind == operation.Relocate {
		return PlanRelocate(c, p, r)
	}
	if x.kind == operation.Rejoin {
		return PlanRejoin(c, p, r, x.history)
	}
	r.Revoke = x.revoke
	return planned(c, p, r)
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	for name, x := range refusals() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plan, err := x.planned(false)
			var no *operation.RefusedError
			require.ErrorAs(t, err, &no)
			require.Equal(t, x.kind, no.Kind)
			require.Equal(t, Plan{}, plan)
			require.Contains(t, err.Error(), string(x.kind)+" refused: ")
			i := slices.IndexFunc(no.Refusals, func(r operation.Refusal) bool { return r.Code == x.code })
			require.GreaterOrEqual(t, i, 0, "%v", no)
			require.Contains(t, no.Refusals[i].Text, x.text)
			require.Equal(t, x.forced, no.Refusals[i].Force)

			plan, err = x.planned(true)
			if x.plan {
				require.NoError(t, err)
				require.Len(t, plan.Overrides, 1)
				require.Contains(t, plan.Overrides[0], x.text)
				require.NotEmpty(t, plan.Steps)
				return
			}
			require.ErrorAs(t, err, &no)
			require.True(t, slices.ContainsFunc(no.Refusals, func(r operation.Refusal) bool { return r.Code == x.code }), "%v", no)
		})
	}
}

// TestEveryRefusalIsTested fails where the source has a code without a case.
func TestEveryRefusalIsTested(t *testing.T) {
	t.Parallel()
	type use struct {
		code   string
		forced bool
	}
	cases := map[use]bool{}
	for _, x := range refusals() {
		cases[use{x.code, x.forced}] = true
	}
	entries, err := os.ReadDir(".")
	require.NoError(t, err)
	found := 0
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".go") || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, e.Name(), nil, 0)
		require.NoError(t, err)
		ast.Inspect(file, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) == 0 {
				return true
			}
			sel, ok := call.Fun.(*ast.SelectorExpr)
			if !ok || (sel.Sel.Name != "refuse" && sel.Sel.Name != "doubt") {
				return true
			}
			where := fset.Position(call.Pos())
			lit, ok := call.Args[0].(*ast.BasicLit)
			require.True(t, ok, "%v: the code is no literal", where)
			code, err := strconv.Unquote(lit.Value)
			require.NoError(t, err)
			require.True(t, cases[use{code, sel.Sel.Name == "doubt"}], "%v: no case for %s", where, code)
			found++
			return true
		})
	}
	require.Greater(t, found, 30)
}

func TestRefusedErrorNamesAllReasons(t *testing.T) {
	t.Parallel()
	failing := link(func(r *topology.Replication) { r.IOError = "no route" })
	_, err := PlanSwitchover(cluster(server(1, silent), replica(2, 1, lost, failing)), operation.Policy{}, Request{})
	require.EqualError(t, err, "switchover refused: no replication account is configured (set replication_user and its password); "+
		"the primary s1 does not answer: timed out (use failover); s2 receives nothing from s1: IO thread "+
		"Connecting \"no route\" (fix its replication first)")
	var no *operation.RefusedError
	require.ErrorAs(t, err, &no)
	require.Len(t, no.Refusals, 3)
}

// TestAddressWithoutPort covers what the configuration refuses before.
func TestAddressWithoutPort(t *testing.T) {
	t.Parallel()
	bad := func(s *topology.Server) { s.PrivateAddress = "nowhere" }
	for name, x := range map[string]struct {
		servers []topology.Server
		r       Request
	}{
		"failover":   {list(server(1, down), replica(2, 1, lost, bad), replica(3, 1, lost)), Request{To: "s2"}},
		"switchover": {list(server(1, bad), replica(2, 1)), Request{Kind: operation.Switchover}},
		"new one":    {list(server(1), replica(2, 1, bad)), Request{Kind: operation.Switchover}},
		"rejoin": {list(server(1, bad), replica(2, 1, alone, func(s *topology.Server) { s.DoneAt = 0 })),
			Request{Kind: operation.Rejoin, To: "s2"}},
		"reset": {list(server(1, bad), replica(2, 1)), Request{Kind: operation.ResetReplication}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := planned(cluster(x.servers...), policy(), x.r)
			require.ErrorContains(t, err, `address "nowhere"`)
			requireNoSecret(t, err.Error())
		})
	}
}

// TestEveryRefusalIsExplained fails where the index of codes has no entry for a code.
func TestEveryRefusalIsExplained(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../docs/reference/codes.md")
	require.NoError(t, err)
	for name, x := range refusals() {
		require.NotEmpty(t, x.code)
		require.Contains(t, string(text), "`"+x.code+"`", name)
	}
}

// TestReplicaThatStillAppliesIsLeftAlone: with GTIDs it would throw away what it has received.
func TestReplicaThatStillAppliesIsLeftAlone(t *testing.T) {
	t.Parallel()
	byFile := link(func(r *topology.Replication) { r.UsesGTID = false })
	for applied, remedy := range map[string]string{"0-1-105": "fix that (see docs/",
		"0-1-100": "wait until it has applied its relay log (0-1-105, now at 0-1-100)"} {
		_, err := PlanFailover(cluster(server(1, down), replica(2, 1, lost), replica(3, 1, lost, received("0-1-105"), byFile,
			func(s *topology.Server) { s.SlavePos = position(applied) })), policy(), Request{})
		require.ErrorContains(t, err, remedy)
	}
}
