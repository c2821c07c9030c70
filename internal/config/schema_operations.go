package config

import "time"

// operationKeys are the keys of a cluster that say what the monitor may change.
var operationKeys = []key{
	{name: "replication_user", check: checkNotEmpty,
		doc: "Account that replicas use to log in to the primary. Required for every operation that repoints a replica."},
	{name: "replication_password", kind: kindSecret,
		doc: "Password of replication_user. Set this, replication_password_file or replication_password_env."},
	{name: "replication_password_file", doc: passwordFileDoc},
	{name: "replication_password_env", check: checkVariable, hide: true, doc: passwordEnvDoc},
	{name: "replication_tls", kind: kindBool, def: false,
		doc: "Make replicas connect to the primary over TLS. Replicas that already use TLS keep it either way."},

	{name: "auto_failover", kind: kindBool, def: false,
		doc: "Replace a primary that has failed; needs replication_user."},
	{name: "auto_rejoin", kind: kindBool, def: false,
		doc: "Make returning and standalone servers replicate from the primary, and repoint misdirected replicas; needs " +
			"replication_user."},
	{name: "enforce_read_only", kind: kindBool, def: false,
		doc: "Set servers other than the primary read-only."},
	{name: "enforce_writable", kind: kindBool, def: false,
		doc: "Make the primary writable if it is read-only, for example after a restart."},

	{name: "dead_primary_delay", kind: kindDuration, min: time.Duration(0), max: 5 * time.Minute, defDoc: "half of interval, at most 1s",
		doc: "How long the primary must appear dead before a failover starts; 0s selects the default."},
	{name: "silent_primary_delay", kind: kindDuration, min: time.Duration(0), max: 5 * time.Minute, defDoc: "off",
		doc: "Replace a primary from which neither the monitor nor any replica has heard for this long, without waiting for its locks to expire. Needs semi-sync that never falls back; see silent-primary.md."},
	{name: "trust_evidence", kind: kindBool, def: false,
		doc: "With majority_of_all, treat refused connections as proof that the primary is dead. An acknowledged write can be " +
			"lost if something else, such as a firewall, refused them."},
	{name: "relay_log", kind: kindEnum, def: RelayLogWait, choices: []string{RelayLogWait, RelayLogAbort, RelayLogProceed},
		doc: "What a failover does if its candidate has not applied all that it received: wait for at most failover_timeout, " +
			"abort, or proceed and lose those writes."},
	{name: "failover_timeout", kind: kindDuration, def: 90 * time.Second, min: time.Second,
		doc: "How long a failover waits until the relay log is applied."},
	{name: "switchover_timeout", kind: kindDuration, def: 10 * time.Second, min: time.Second,
		doc: "Maximum time for which a switchover blocks writes."},
	{name: "failover_block", kind: kindDuration, def: time.Hour,
		doc: "Cooldown after a failover, during which no automatic failover starts; 0s for none."},
	{name: "max_loss", kind: kindDuration, def: time.Minute, min: time.Duration(0),
		doc: "Refuse a failover if the candidate has not received transactions that the primary had for longer than this, for " +
			"example after replication broke; 0s for no limit."},

	{name: "no_acknowledger", kind: kindEnum, def: NoAcknowledgerWait, choices: []string{NoAcknowledgerWait, NoAcknowledgerAsync},
		doc: "What a failover does if too few semi-sync replicas are left: wait (commits hang until one connects), or async " +
			"(semi-sync is off until they have caught up)."},
	{name: "same_site_only", kind: kindBool, def: false,
		doc: "Never promote a server outside the primary's site, unless an operator names it with --force."},

	{name: "move_events", kind: kindBool, def: true,
		doc: "Move scheduled events with the primary: enable them on the new one, disable them on the former one."},
	{name: "move_semi_sync", kind: kindBool, def: true,
		doc: "Move the primary side of semi-synchronous replication with the primary."},
	{name: "promotion_sql_file",
		doc: "SQL file to run on a new primary. Its statements appear in plans and history, so do not put passwords in it."},
	{name: "demotion_sql_file",
		doc: "SQL file to run on a former primary, in the same format."},

	{name: "fence_command", kind: kindStrings, def: []string{}, hide: true,
		doc: "Absolute path and arguments of a program that runs before replacing a primary that may still be alive. Exit status " +
			"0 confirms that the primary is off."},
	{name: "rebuild_command", kind: kindStrings, def: []string{}, hide: true,
		doc: "Absolute path and arguments of the program that copies the data for lockstepctl call rebuild; see docs/rebuild.md. " +
			"Without it, MySQL servers are cloned if rebuild_user is set."},
	{name: "rebuild_user", check: checkNotEmpty,
		doc: "Account that a rebuild uses to read the donor's data."},
	{name: "rebuild_password", kind: kindSecret,
		doc: "Password of rebuild_user. Set this, rebuild_password_file or rebuild_password_env."},
	{name: "rebuild_password_file", doc: passwordFileDoc},
	{name: "rebuild_password_env", check: checkVariable, hide: true, doc: passwordEnvDoc},
	{name: "rebuild_timeout", kind: kindDuration, def: 12 * time.Hour, min: time.Minute,
		doc: "Time limit for the copy in a rebuild."},
	{name: "restart_command", kind: kindStrings, def: []string{}, hide: true,
		doc: "Absolute path and arguments of a program that kills and starts a former primary whose commits are stuck; " +
			"see docs/healing.md. Needs auto_rejoin and salvage_dir."},
	{name: "auto_rebuild", kind: kindBool, def: false,
		doc: "Rebuild a former primary that cannot rejoin. Needs auto_rejoin, salvage_dir, and rebuild_command or rebuild_user."},
	{name: "salvage_dir", check: checkNotEmpty,
		doc: "Directory on the monitor's host where the transactions that only a former primary has are saved before it is " +
			"restarted or rebuilt."},
	{name: "heal_interval", kind: kindDuration, def: time.Hour, min: 10 * time.Minute,
		doc: "Minimum time between two automatic restarts or rebuilds in the cluster. A rebuild may follow the restart of the " +
			"same server at once."},
	{name: "fence_on_lost_majority", kind: kindBool, def: false,
		doc: "With majority_of_all, set the published primary read-only and close its client connections when the majority is " +
			"lost while the primary can still be reached."},
	{name: "state_schema", def: "lockstep", check: checkSchema,
		doc: "Database for the state that monitors share: the primary, the last failover (for failover_block), pauses and " +
			"maintenance. It is written on each server and not replicated; empty for none."},
	{name: "keep_connections", kind: kindStrings, def: []string{}, check: checkNotEmpty,
		doc: "Accounts whose connections are never killed. If one can write to a read-only server, a switchover waits for it, and " +
			"rolls back if it keeps writing."},
	{name: "min_free_disk", kind: kindInt, def: int64(0), min: int64(0), max: int64(90), unit: "percent",
		doc: "Minimum free space on the data and binary log disks. A server below it is promoted only if no other is as up to " +
			"date; 0 disables the check. Requires INSTALL SONAME 'disks' and the FILE privilege."},
	{name: "drain_on_low_disk", kind: kindBool, def: false,
		doc: "Send no new connections to a replica while it is below min_free_disk."},
	{name: "switchover_on_low_disk", kind: kindBool, def: false,
		doc: "Switch over, once per failover_block, when the primary has less than min_free_disk and a replica that can take its " +
			"place has more."},
	{name: "may_differ", kind: kindStrings, def: []string{}, check: checkSetting,
		doc: "Server settings, such as max_connections, that are exempt from the faults unlike_primary and not_all_logged; all " +
			"disables the comparison."},
	{name: "write_probe", check: checkTable,
		doc: "Table, as schema.table, into which a heartbeat row is written on the primary; empty for none."},
}
