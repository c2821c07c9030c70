package config

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/validate"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// operationKeys are the keys of a cluster that say what the monitor may change.
var operationKeys = withRanges(operationKeysOf(new(Operations)))

// operationKeysOf declares those keys, each with the field of o that takes its value.
func operationKeysOf(o *Operations) []key {
	return []key{
		{name: "replication_user", store: toText(&o.ReplicationUser), check: checkNotEmpty,
			doc: "Account that replicas use to log in to the primary. Required for every operation that repoints a replica."},
		{name: "replication_password", store: toPassword(&o.ReplicationPassword), kind: kindSecret,
			doc: "Password of replication_user."},
		{name: "replication_password_file", doc: passwordFileDoc},
		{name: "replication_password_env", check: checkVariable, hide: true, doc: passwordEnvDoc},
		{name: "replication_tls", store: toFlag(&o.ReplicationTLS), kind: kindBool,
			doc: "With true, all replicas connect over TLS. Without this key, prepare, server add and a rebuild set up TLS if the " +
				"servers offer it. With false, they do so only if other replicas use TLS. A replica that uses TLS always keeps it."},

		{name: "auto_failover", store: toFlag(&o.AutoFailover), kind: kindBool, def: false,
			doc: "Replace a primary that has failed; needs replication_user."},
		{name: "auto_rejoin", store: toFlag(&o.AutoRejoin), kind: kindBool, def: false,
			doc: "Make returning and standalone servers replicate from the primary, and repoint misdirected replicas; needs " +
				"replication_user. Also keeps servers other than the primary read-only, even without enforce_read_only."},
		{name: "enforce_read_only", store: toFlag(&o.EnforceReadOnly), kind: kindBool, def: false,
			doc: "Set servers other than the primary read-only."},
		{name: "enforce_writable", store: toFlagOrChoice(&o.EnforceWritable), kind: kindBool, def: false,
			choices: []string{WritableAfterRestart},
			doc: "With after_restart, make the primary writable if a restart or Lockstep has left it read-only. " +
				"With true, also undo the read_only of an operator, who then has to pause Lockstep before moving the primary by hand."},

		{name: "dead_primary_delay", store: toDuration(&o.DeadPrimaryDelay),
			kind: kindDuration, defDoc: "half of interval, at most 1s",
			doc: "How long the primary must appear dead before a failover starts; 0s selects the default."},
		{name: "silent_primary_delay", store: toDuration(&o.SilentPrimaryDelay),
			kind: kindDuration, defDoc: "off",
			doc: "Replace a primary from which neither the monitor nor any replica has heard for this long, or whose storage " +
				"has failed for as long, without waiting for its locks to expire. Storage that only stalls gets at least 6s, or three " +
				"timeouts if that is less. Needs semi-sync that never falls back; " +
				"see docs/operate/tuning.md#faster-failover-and-fencing."},
		{name: "trust_evidence", store: toFlag(&o.TrustEvidence), kind: kindBool, def: false,
			doc: "With majority_of_all, treat refused connections as proof that the primary is dead. An acknowledged write can be " +
				"lost if something else, such as a firewall, refused them."},
		{name: "relay_log", store: toText(&o.RelayLog), kind: kindEnum, def: string(operation.RelayLogWait),
			choices: validate.RelayLogs,
			doc: "What a failover does if its candidate has not applied all that it received: wait for at most failover_timeout, " +
				"abort, or proceed and lose those writes."},
		{name: "failover_timeout", store: toDuration(&o.FailoverTimeout),
			kind: kindDuration, def: operation.DefaultFailoverTimeout,
			doc: "How long a failover waits until the relay log is applied."},
		{name: "switchover_timeout", store: toDuration(&o.SwitchoverTimeout),
			kind: kindDuration, def: operation.DefaultSwitchoverTimeout,
			doc: "Maximum time of each wait in a switchover: for transactions, and for a new primary that is behind."},
		{name: "failover_block", store: toLimit(&o.FailoverBlock), kind: kindDuration, def: operation.DefaultFailoverBlock,
			doc: "Cooldown after a failover, during which no automatic failover starts; 0s for none."},
		{name: "auto_ack_after", store: toDuration(&o.AutoAckAfter), kind: kindDuration, defDoc: "off",
			doc: "End failover_block once every server has been healthy, and the cluster ready for a failover, for this long."},
		{name: "max_loss", store: toLimit(&o.MaxLoss), kind: kindDuration, def: operation.DefaultMaxLoss, min: time.Duration(0),
			doc: "Refuse a failover if the candidate has not received transactions that the primary had for longer than this, for " +
				"example after replication broke; 0s for no limit."},
		{name: "max_catch_up", store: toDuration(&o.MaxCatchUp), kind: kindDuration, defDoc: "off",
			doc: "Slow the writers of the primary while the best successor would need longer than this to " +
				"apply its backlog. Set it on every daemon; see docs/operate/throttling.md."},

		{name: "no_acknowledger", store: toText(&o.NoAcknowledger), kind: kindEnum, defDoc: "by layout",
			choices: validate.NoAcknowledgers,
			doc: "What a failover does if too few semi-sync replicas are left: wait (commits hang until one connects), or async " +
				"(semi-sync is off until they have caught up). With cross_site_semi_sync, async first lets a replica in the primary's " +
				"site acknowledge. Without the key, one server of a pair goes on alone where that loses nothing, " +
				"and larger clusters wait."},
		{name: "cross_site_semi_sync", store: toFlag(&o.CrossSiteSemiSync), kind: kindBool, def: false,
			doc: "Let only replicas outside the primary's site acknowledge commits, so that a failover survives the loss of that site. " +
				"Every server needs a site; see docs/setup/layouts.md."},
		{name: "same_site_only", store: toFlag(&o.SameSiteOnly), kind: kindBool, def: false,
			doc: "Never promote a server outside the primary's site, unless an operator names it with --force."},

		{name: "move_events", store: toNegated(&o.LeaveEvents), kind: kindBool, def: true,
			doc: "Move scheduled events with the primary: enable them on the new one, disable them on the former one."},
		{name: "move_semi_sync", store: toNegated(&o.LeaveSemiSync), kind: kindBool, def: true,
			doc: "Move the primary side of semi-synchronous replication with the primary."},
		{name: "promotion_sql_file", store: toStatements(&o.PromotionSQL),
			doc: "SQL file to run on a new primary. Its statements appear in plans and history, so do not put passwords in it."},
		{name: "demotion_sql_file", store: toStatements(&o.DemotionSQL),
			doc: "SQL file to run on a former primary, in the same format."},

		{name: "fence_command", store: toCommand(&o.FenceCommand), kind: kindStrings, def: []string{}, hide: true,
			doc: "Absolute path and arguments of a program that runs before replacing a primary that may still be alive. Exit status " +
				"0 confirms that the primary is off."},
		{name: "rebuild_command", store: toCommand(&o.RebuildCommand), kind: kindStrings, def: []string{}, hide: true,
			doc: "Absolute path and arguments of the program that copies the data of a server; see docs/operate/rebuild.md. " +
				"Without it, the monitor dumps MariaDB and clones MySQL."},
		{name: "rebuild_user", store: toText(&o.RebuildUser), check: checkNotEmpty,
			doc: "Account that copies the data, so that a rebuild needs no administrator's login."},
		{name: "rebuild_password", store: toPassword(&o.RebuildPassword), kind: kindSecret,
			doc: "Password of rebuild_user."},
		{name: "rebuild_password_file", doc: passwordFileDoc},
		{name: "rebuild_password_env", check: checkVariable, hide: true, doc: passwordEnvDoc},
		{name: "rebuild_timeout", store: toDuration(&o.RebuildTimeout),
			kind: kindDuration, def: operation.DefaultRebuildTimeout,
			doc: "Time limit for the copy in a rebuild."},
		{name: "auto_flashback", store: toFlag(&o.AutoFlashback), kind: kindBool, def: false,
			doc: "Undo the unconfirmed transactions of a former primary, so that it can rejoin; " +
				"see docs/operate/healing.md. Needs auto_rejoin and salvage_dir."},
		{name: "restart_command", store: toCommand(&o.RestartCommand), kind: kindStrings, def: []string{}, hide: true,
			doc: "Absolute path and arguments of a program that kills and starts a former primary whose commits are stuck; " +
				"see docs/operate/healing.md. Needs auto_rejoin and salvage_dir."},
		{name: "auto_rebuild", store: toFlag(&o.AutoRebuild), kind: kindBool, def: false,
			doc: "Rebuild a former primary that cannot rejoin. Needs auto_rejoin, salvage_dir, and rebuild_command or rebuild_user."},
		{name: "salvage_dir", store: toPath(&o.SalvageDir), check: checkNotEmpty,
			doc: "Directory on the monitor's host where the transactions that only a former primary has are saved before a " +
				"flashback, restart or rebuild."},
		{name: "heal_interval", store: toDuration(&o.HealInterval), kind: kindDuration, def: time.Hour,
			doc: "Minimum time between two automatic restarts or rebuilds in the cluster. A rebuild may follow the restart of the " +
				"same server at once."},
		{name: "fence_on_lost_majority", store: toFlag(&o.FenceOnLostMajority), kind: kindBool, def: false,
			doc: "With majority_of_all, set the published primary read-only and close its client connections when the majority is " +
				"lost while the primary can still be reached."},
		{name: "state_schema", store: toSchema(&o.StateSchema), def: operation.DefaultStateSchema, check: checkSchema,
			doc: "Database for the state that monitors share: the primary, the last failover (for failover_block), pauses and " +
				"maintenance. It is written on each server and not replicated; empty for none."},
		{name: "keep_connections", store: toList(&o.KeepConnections), kind: kindStrings, def: []string{}, check: checkNotEmpty,
			doc: "Accounts whose connections are not killed, except by a flashback or by `switchover --from`. " +
				"If one can write to a read-only server, a switchover waits for it, and rolls back if it keeps writing."},
		{name: "min_free_disk", store: toNumber(&o.MinFreeDisk), kind: kindInt, def: int64(0),
			min: int64(0), max: int64(validate.MaxFreeDisk), unit: "percent",
			doc: "Minimum free space on the data and binary log disks. A server below it is promoted only if no other is as up to " +
				"date; 0 disables the check. Requires INSTALL SONAME 'disks' and the FILE privilege."},
		{name: "drain_on_low_disk", store: toFlag(&o.DrainOnLowDisk), kind: kindBool, def: false,
			doc: "Send no new connections to a replica while it is below min_free_disk."},
		{name: "switchover_on_low_disk", store: toFlag(&o.SwitchoverOnLowDisk), kind: kindBool, def: false,
			doc: "Switch over, once per failover_block, when the primary has less than min_free_disk and a replica that can take its " +
				"place has more."},
		{name: "may_differ", store: toList(&o.MayDiffer), kind: kindStrings, def: []string{}, check: checkSetting,
			doc: "Server settings, such as max_connections, that are exempt from the faults unlike_primary and not_all_logged; all " +
				"disables the comparison."},
		{name: "write_probe", store: toText(&o.WriteProbe), check: checkTable,
			doc: "Table, as schema.table, into which a heartbeat row is written on the primary; empty for none."},
	}
}
