package report

// Faults are the rows of the catalog for the problems that an operator has to fix.
var Faults = []Group{
	{"Access", []Entry{
		{Code: "access_denied", Verdict: MayBlock,
			Explains: unobserved,
			Doc: "The server runs, but the monitor gets error 1045, 1129, 1130 or 1698. On a new cluster, let `prepare` finish. " +
				"Otherwise see [Access denied](../runbooks/README.md#access-denied)"},
		{Code: "name_resolution", Verdict: MayBeUnverifiable,
			Explains: unobserved,
			Doc: "[Name lookups](../special/host-names.md) fail or are slow on the monitor's host. If the fault belongs to " +
				"one server, the monitor cannot reach that server. A switchover [is " +
				"refused](../special/host-names.md#while-a-name-server-is-down) unless it is forced"},
		{Code: "tls", Verdict: MayBlock,
			Explains: unobserved,
			Doc:      "The TLS handshake fails. Check the [certificates and keys](../setup/security.md#tls-to-the-servers)"},
		{Code: "tls_not_offered", Verdict: BlocksOnReplica,
			Doc: "The server offers no TLS, and the replicas would follow it only over [TLS](../setup/security.md#tls-to-the-servers)"},
		{Code: "certificate_expiry", Verdict: BlocksOnReplica, Traits: Notice,
			Doc: "A certificate expires soon, or has expired. [Renew it](../operate/certificates.md). It is also a blocker if it " +
				"has expired and a failover needs it"},
		{Code: "too_many_connections", Verdict: MayBlock, Effect: BarsClients,
			Explains: unobserved,
			Offers:   []Offer{replacePrimary},
			Doc:      "The server has no connection left for the monitor"},
		{Code: "probe_failed", Verdict: MayBeUnverifiable,
			Explains: unobserved,
			Doc: "The monitor's query fails with the error that the message quotes, hangs in the state that the message quotes, or " +
				"returns a value that [cannot be parsed](../runbooks/unreadable-status.md)"},
		{Code: "missing_privilege", Verdict: BlocksOnReplica,
			Doc: "The monitor lacks a privilege for monitoring. Run the printed `GRANT`"},
		{Code: "cannot_operate", Verdict: BlocksOnReplica,
			Doc: "The monitor lacks a privilege for operations, or for this flashback or rebuild. Run the printed `GRANT`"},
		{Code: "placeholder_password", Verdict: Harmless,
			Doc: "An account still has the password `...` from `lockstepctl grants`"},
		{Code: "no_new_connections", Verdict: BlocksOnReplica, Effect: BarsClients,
			Offers: []Offer{replacePrimary},
			Doc: "The server answers on existing connections, but a new one timed out within the last 10 s. Look for a binary log " +
				"reader with a replica's `server_id`, slow name resolution, a full thread pool or a firewall"},
		{Code: "no_path", Verdict: MayBlock,
			Doc: "The daemon on a database host [cannot connect](../special/blocked-paths.md#paths-between-the-hosts) to this running " +
				"server, or cannot verify its certificate. Check the firewall and the CA files of that host"},
		{Code: "proxy", Verdict: MayBlock,
			Explains: unobserved,
			Doc:      "A proxy or pooler answers. Configure the server's own address"},
		{Code: "wait_timeout", Verdict: MayBlock,
			Explains: unobserved,
			Doc:      "A proxy or `init_connect` changes the timeout of the monitor's connection"},
		{Code: "idle_closed", Verdict: MayBlock,
			Doc: "Something closes the monitor's connection while it is idle, which frees its locks. The cluster is not ready " +
				"if a failover needs that server's vote"},
		{Code: "replication_user", Verdict: MayBlock,
			Doc: "The server refuses the replication account. Correct the account and reload the daemon, which stops testing after " +
				"two refusals"},
		{Code: "replication_host", Verdict: Blocks,
			Doc: "The replication account [does not cover the host](../special/own-accounts.md#the-hosts-of-the-replication-account) of " +
				"a server, or cannot replicate from that host. Follow the remedy. Until then, the cluster is not ready and a " +
				"switchover is refused"},
		{Code: "replication_password", Verdict: Blocks,
			Doc: "Use at most 32 bytes on MySQL and 96 on MariaDB, without 4-byte characters"},
		{Code: "old_replication_password", Verdict: BlocksOnReplica,
			Causes: []string{"replication_user"},
			Offers: []Offer{
				{Operation: "rejoin", Unless: LoginInDoubt, Text: "%[1]s. If the replica does not get it within a minute: %[2]s"},
				{Operation: "rejoin", Force: true, If: LoginInDoubt, Unless: LoginFails, Text: thenRun},
			},
			Doc: "The replica connected before the [password changed](../setup/security.md#change-a-password)"},
		{Code: "proxy_protocol", Verdict: BlocksOnReplica,
			Doc: "The server refuses the [PROXY header](../special/client-addresses.md)"},
	}},
	{"Monitors", []Entry{
		{Code: "too_few_servers", Verdict: MayBlock, Traits: FollowsOutage,
			Doc: "Too few servers answer for a [majority](../runbooks/majority-lost.md)"},
		{Code: "requests_held", Verdict: Harmless, Traits: Local,
			Doc: "No replica has confirmed to this monitor for a lease that the primary has not been replaced, so its write port " +
				"[holds all requests](guarantees.md#stale-reads). Other monitors may serve their clients"},
		{Code: CodeLastMonitor, Verdict: Harmless, Traits: Notice | OfMonitors | FollowsOutage,
			Means: "If the last monitor or its host fails, nothing replaces a failed primary or sends an alarm.",
			Doc: "The cluster has had several monitors that can fail over, and has had [at most " +
				"one](../setup/layouts.md#if-only-one-daemon-is-left) for ten minutes. Start another daemon, or run `lockstepctl ack`"},
		{Code: "too_many_monitors", Verdict: Harmless,
			Doc: "The cluster has more monitors than [one of them can see](../start/how-it-works.md#several-monitors)"},
		{Code: CodeHookFailed, Verdict: Harmless, Traits: Notice | OfMonitors,
			Means: "What the hook does, such as moving an address or sending a mail, may not have been done.",
			Doc: "The last delivery to a [hook](hooks.md) of a daemon has failed. The hook's next success, or a reload of that " +
				"daemon, ends the fault"},
		{Code: CodeReloadFailed, Verdict: Harmless, Traits: Notice | OfMonitors,
			Means: "The previous configuration and passwords stay in effect there, and the next start may fail.",
			Doc: "A daemon has refused its last [reload](../operate/upgrading.md#change-the-configuration). Correct the " +
				"cause, and reload again"},
		{Code: "report_unreadable", Verdict: Unverifiable,
			Doc: "A secondary cannot read [what the primary monitor reports](../start/how-it-works.md#roles), so its readiness is " +
				"unknown. Run `lockstepctl explain` on the primary monitor"},
		{Code: "lost_server", Verdict: Harmless,
			Doc: "A server that `recover` has left out [is back](../runbooks/majority-lost.md#when-the-site-returns). Add it " +
				"again, or remove it"},
		{Code: "awaits_recover", Verdict: MayBlock,
			Doc: "The servers were [restored from a backup](../special/point-in-time.md), or `recover` was " +
				"interrupted. Run `lockstepctl recover`"},
		{Code: "forged_server_lock", Verdict: BlocksOnReplica, Traits: NeverPlanned,
			Doc: "An [untrusted account](../runbooks/majority-lost.md#lock-held-by-another-client) holds the server lock"},
		{Code: "forged_primary_lock", Verdict: MayBlock, Traits: NeverPlanned,
			Doc: "An [untrusted account](../runbooks/majority-lost.md#lock-held-by-another-client) holds the primary lock"},
		{Code: "other_cluster", Verdict: MayBlock,
			Explains: unobserved,
			Doc: "A server [belongs to another cluster](../setup/security.md#the-clusters-identity-and-key), or has a server list " +
				"that is a copy, is invalid or is not signed"},
		{Code: "other_configuration", Verdict: Harmless,
			Doc: "Another monitor has different servers, votes, quorum or timing"},
		{Code: "pair_quorum", Verdict: Harmless,
			Doc: "A pair has grown, and still has `majority_of_running`. [Remove `quorum`, or confirm " +
				"it](../operate/topology.md#add-a-server)"},
		{Code: "proxysql_unsafe", Verdict: LosesCommits,
			Doc: "A ProxySQL that the daemon drives can [repeat a write or kill a commit](../connect/proxies.md#safe-settings)"},
		{Code: "displaced_monitor", Verdict: MayBlock,
			Explains: []string{"auto_failover_off"},
			Doc: "This monitor [took the locks from MaxScale](../setup/migrating.md#from-maxscale). Set `auto_failover` or " +
				"`passive`"},
		{Code: "same_server", Verdict: MayBlock,
			Explains: []string{"no_quorum", "no_acknowledger"},
			Doc:      "A server is configured twice. It votes once"},
		{Code: "state_not_kept", Verdict: MayBlock,
			Doc: "The [state table](../start/how-it-works.md#glossary) cannot be read or written. Pauses and blocks apply to this " +
				"monitor only, and rebuilds and rejoins can be refused. Check the monitor's privileges, and the storage of a " +
				"[witness](../setup/layouts.md#a-witness-without-data) whose test writes fail. On a MySQL replica, the " +
				"write also waits for locks, long transactions and writes to [non-transactional " +
				"tables](../special/myisam.md#one-applier-on-mysql)"},
		{Code: "state_not_read", Verdict: MayBlock,
			Explains: []string{"not_checked"},
			Doc:      "A new primary monitor has not read the state table yet. Until then, it only keeps replicas read-only"},
	}},
	{"The primary", []Entry{
		{Code: "commits_wait", Verdict: MayBlock, Effect: StopsWrites, Traits: FollowsOutage,
			Doc: "Too few semi-sync replicas are connected: start one. If replicas are connected but have acknowledged nothing for " +
				"10 s, the monitor [releases the commits or replaces the primary](../runbooks/no-failover.md#all-commits-hang). " +
				"Do not shut the primary down cleanly: that commits the waiting transactions on this server alone"},
		{Code: "read_only_primary", Verdict: MayBlock,
			Command: "resume", Purpose: "when the primary is to take writes again, resume automatic operations",
			Offers: []Offer{
				{Operation: "switchover", If: AwaitsReplica, Unless: MayHaveLostCommits,
					Text: "%[1]s. Or go on without what only it has: %[2]s"},
				{Operation: "switchover", Force: true, If: AwaitsReplica | MayHaveLostCommits,
					Text: "%[1]s. Or go on without what only it has: %[2]s"},
				{Operation: "switchover", If: Unconfirmed, Unless: MayHaveLostCommits,
					Text: "%[1]s. Or make it the primary, with all that was written there: %[2]s"},
				{Operation: "switchover", Force: true, If: Unconfirmed | MayHaveLostCommits,
					Text: "%[1]s. Or make it the primary, and lose the transactions that it lacks: %[2]s"},
			},
			Doc: "Start the server that it [waits for](../runbooks/no-failover.md#after-a-restart-of-all-servers), if it names " +
				"one. Let an [interrupted reset](../runbooks/reset.md#if-the-reset-is-interrupted) finish. During a pause, " +
				"or if an operator has [stopped the writes](../operate/maintenance.md#making-the-cluster-read-only), run " +
				"`lockstepctl resume`. If a replica has been opened, [confirm it](../operate/maintenance.md#moving-the-primary-by-hand) " +
				"or [discard it](../operate/maintenance.md#trying-a-change-on-a-copy). " +
				"Otherwise `SET GLOBAL read_only=0`, or set `enforce_writable`"},
		{Code: "semi_sync_lost", Verdict: LosesCommits,
			Doc: "The primary has restarted, or another tool has promoted it, with semi-sync off. Run the fault's statements. With " +
				"`auto_rejoin`, `enforce_read_only` or `enforce_writable`, the monitor does that itself"},
		{Code: "semi_sync_suspended", Verdict: LosesCommits, Traits: Forcible | ForceLoses,
			Offers: []Offer{acceptLoss},
			Doc: "The primary confirms commits that no replica has: " +
				"one server of a [pair](../setup/layouts.md#two-servers) goes on alone, " +
				"or a failover or `recover` has [turned semi-sync off](../special/successor.md#acknowledgements). Bring a replica back. " +
				"Until that replica has caught up, a failover between the servers of a pair is refused"},
		{Code: "semi_sync_off", Verdict: LosesCommits,
			Doc: "Semi-sync is set up, but is off on the primary: turn it on, or set `move_semi_sync = false`. Or the cluster is an " +
				"asynchronous pair, or has grown from one: run `prepare`, or `prepare --async` to stay asynchronous"},
		{Code: "events_stopped", Verdict: Harmless,
			Doc: "The primary has [scheduled events](../special/scheduled-events.md), and `event_scheduler` is not `ON`"},
		{Code: "binlog_rollover", Verdict: MayBlock,
			Doc: "The primary is near or past its [millionth binary log](../runbooks/binary-logs.md#the-millionth-binary-log), " +
				"where semi-sync stops waiting"},
		{Code: "not_all_logged", Verdict: MayBlock, Traits: Lasting,
			Doc: "Replicas lack what `binlog_do_db` or `binlog_ignore_db` leaves out. Remove it and rebuild them, or name it in " +
				"`may_differ`"},
		{Code: "unacknowledged_commits", Verdict: MayBlock, Traits: ForceMayLose,
			Offers: []Offer{acceptLoss},
			Doc: "A server has confirmed commits that no other has, as after a [`KILL` or a " +
				"shutdown](guarantees.md#killed-commits), or [while semi-sync was off](guarantees.md#after-semi-sync-was-off). " +
				"Bring that server back so that a replica fetches them; on a former primary, [save them](../runbooks/errant.md)"},
		{Code: "binlog_closed", Verdict: MayBlock,
			Doc: "The server has [turned its binary log off](../runbooks/closed-binary-log.md) after an error"},
		{Code: "write_probe", Verdict: Harmless, Traits: FollowsOutage,
			Doc: "The probe itself fails, for example because its table is missing or locked"},
		{Code: "primary_busy", Verdict: MayBlock, Effect: StopsWrites,
			Doc: "Commits wait behind a [large commit](../operate/tuning.md#large-commits), for a slow `fsync` of MySQL's " +
				"binary log, or on a stalled primary that cannot be replaced yet"},
		{Code: "writes_locked", Verdict: MayBlock, Effect: StopsWrites,
			Means: "The primary has not failed, and is not replaced.",
			Doc:   "Writes wait for a held or requested [global read lock](../special/backup-locks.md#a-backup-that-blocks-writes)"},
	}},
	{"Replicas", []Entry{
		{Code: "not_replicating", Verdict: MayBlock, Effect: KeepsOut, Traits: FollowsLostReplica | MayPass,
			Causes:  []string{"read_only_primary", "errant", "rescue_mode"},
			Means:   "The server falls behind.",
			Command: "rejoin", Purpose: "start its replication again",
			Offers: []Offer{
				{Operation: "rejoin", If: OwnAddress, Text: commandAlone},
				// Unlike START REPLICA, a rejoin checks the data first.
				{Operation: "rejoin", If: MerelyStopped | Commandable, Unless: DataFault, Text: commandAlone},
				{Operation: "rejoin", If: DamagedRelayLog, Text: "fetch its relay log again: %[2]s. If the error returns, %[1]s"},
				{Operation: "rejoin", If: OutdatedChannel, Text: "%[1]s. Then run: %[2]s"},
			},
			Doc: "A channel has [stopped or failed](../runbooks/replication.md), or points to the server's own address"},
		{Code: "not_joined", Verdict: MayBlock, Effect: KeepsOut,
			Causes:  []string{"not_read_only", "rebuild_unfinished", "unlogged_rows", "damaged_table", "rescue_mode"},
			Means:   "The server is not used until it has rejoined.",
			Command: "rejoin", Purpose: "when its present data is no longer needed, rejoin the server",
			Offers: []Offer{rejoin},
			Doc: "The server does not replicate. It [cannot rejoin](../runbooks/rejoin-refused.md#rejoin-refused), or an operator " +
				"has [stopped or detached it](../runbooks/manual-changes.md#replication-that-you-have-stopped)"},
		{Code: "privilege_checks", Verdict: Harmless,
			Doc: "A MySQL replica has lost its [`PRIVILEGE_CHECKS_USER`](../special/applier-account.md), " +
				"or the monitor may not read that option"},
		{Code: "unused_channel", Verdict: Harmless,
			Doc: "An operator has left a stopped channel to another member on the primary. Remove it with the fault's statement, " +
				"or start it"},
		{Code: "not_read_only", Verdict: MayBlock, Effect: KeepsOut,
			Precedes: []string{"not_healed"},
			Means:    "The server cannot rejoin until it is read-only.",
			Offers: []Offer{
				{Operation: "flashback", If: StuckCommits, Optional: true,
					Text: "save and undo the waiting commits: %[2]s. Only if that is refused, %[1]s"},
			},
			Doc: "A statement or a waiting commit [keeps the server writable](../runbooks/rejoin-refused.md#rejoin-refused)"},
		{Code: "lacks_own", Verdict: MayBlock, Traits: NeedsRebuild,
			Explains: []string{"no_candidate"},
			Offers:   []Offer{howToRebuild},
			Doc:      "A former primary has lost its own last transactions, and would skip them. Rebuild it"},
		{Code: "not_healed", Verdict: MayBlock, Effect: KeepsOut, Traits: NeverPlanned,
			Offers: []Offer{
				{Operation: "rebuild", Force: true,
					Text: "%[1]s. Or save what is needed (docs/runbooks/errant.md), and then rebuild the server: %[2]s"},
			},
			Doc: "[Healing](../operate/healing.md) is blocked or has failed. The message names the obstacle"},
		{Code: "rejoin_failed", Verdict: Harmless,
			Offers: []Offer{
				{Operation: "rejoin", Optional: true, Text: "%[1]s. To try again: %[2]s"},
			},
			Doc: "The last rejoin has failed. See `lockstepctl history`"},
		{Code: "errant", Verdict: MayBlock, Effect: KeepsOut, Traits: NeedsRebuild,
			Causes: []string{"read_only_primary"},
			Means:  "Its data may differ from the primary's, and it is not promoted.",
			Offers: []Offer{
				{Operation: "flashback", If: Standalone | Deposed, Unless: Suspect, Optional: true,
					Text: "look at those transactions with --dry-run first, and then save and undo them: %[2]s"},
				{Operation: "rebuild", Force: true, Unless: Relocation | Correctable,
					Text: "%[1]s, save what is needed, and then rebuild the server: %[2]s"},
				{Operation: "flashback", Force: true, If: Standalone, Unless: Deposed | Suspect, Optional: true, Alternative: true,
					Text: "unless it lost transactions in a crash and was written to afterwards, look at those transactions " +
						"with --dry-run first, and then save and undo them: %[2]s. Otherwise, %[1]s"},
			},
			Doc: "The server has [transactions that the primary never had](../runbooks/errant.md)"},
		{Code: "no_history", Verdict: Harmless, Traits: NeedsRebuild,
			Offers: []Offer{howToRebuild},
			Doc:    "The server was [restored](../special/restoring.md#after-restoring-a-backup) without `gtid_binlog_state`"},
		{Code: "reused_gtids", Verdict: MayBlock, Traits: NeedsRebuild,
			Explains: []string{"no_candidate", "replica_may_be_ahead"},
			Offers: []Offer{
				{Operation: "rebuild", If: Suspect, Text: commandAlone},
				{Operation: "rejoin", Force: true, If: Suspect, Optional: true, Alternative: true,
					Text: "%[1]s. Or compare its tables with the primary's, and if they are equal, run: %[2]s"},
			},
			Doc: "The server has other transactions than the primary under the same GTIDs, or it [had a " +
				"filter](../special/successor.md#ineligible-servers). It is drained, and is not promoted or copied. Rebuild it, or " +
				"compare its tables and use `rejoin --force`"},
		{Code: "unlogged_rows", Verdict: MayBlock, Traits: NeedsRebuild | SeedOverrides,
			Explains: []string{"no_candidate"},
			Offers: []Offer{
				{Operation: "rebuild", Force: true, If: ExtraRows, Text: spelledOut},
				{Operation: "rebuild", Unless: ExtraRows, Text: spelledOut},
				{Operation: "rejoin", Force: true, Optional: true, Alternative: true,
					Text: "%[1]s. Or make its tables equal to the primary's, and then run: %[2]s"},
			},
			Doc: "The server may differ from the primary by rows that were committed while a [binary log was " +
				"closed](../runbooks/closed-binary-log.md), or that a crash or a killed statement left in " +
				"[non-transactional tables](../special/myisam.md#after-a-crash-of-the-primary). The replica is drained. " +
				"Rebuild it, or make its tables equal and `rejoin --force`"},
		{Code: "damaged_table", Verdict: MayBlock,
			Explains: []string{"no_candidate"},
			Doc: "A table is [marked as crashed](../special/myisam.md#damaged-tables). The server is not promoted until " +
				"the table is repaired"},
		{Code: "tables_unchecked", Verdict: Harmless,
			Doc: "The monitor's account could not see the [non-transactional " +
				"tables](../special/myisam.md) of a restarted former primary. Compare them and " +
				"run `ack`, or rebuild the server"},
		{Code: "writable_beside_primary", Verdict: MayBlock, Traits: NeverPlanned,
			Causes: []string{"not_read_only", "fence_failed", "read_only_primary"},
			Means:  "What clients write directly to that server does not reach the others.",
			Doc:    "A [second server is writable](../runbooks/split.md)"},
		{Code: "fence_failed", Verdict: MayBlock, Traits: NeverPlanned,
			Causes: []string{"not_read_only"},
			Doc: "A former primary has come back writable, and could not be set read-only. [Keep clients off " +
				"it](../runbooks/split.md)"},
		{Code: "applier_waits", Verdict: Unverifiable, Effect: KeepsOut,
			Doc: "A replica has the primary side of semi-sync on, so its applier waits for an acknowledgement. The primary monitor " +
				"turns that side off if it has a `replication_user` and `move_semi_sync` is on. If the fault stays, run its " +
				"statement"},
		{Code: "not_acknowledging", Verdict: Harmless, Traits: MayPass | FollowsOutage,
			Doc: "A replica has semi-sync off, so [one more stop would halt writes](../setup/servers.md#the-last-acknowledger). " +
				"Run the fault's statements"},
		{Code: "acknowledges_in_vain", Verdict: MayBlock,
			Explains: []string{"replica_may_be_ahead"},
			Doc:      "A delayed or filtered replica acknowledges, and could block a failover. Turn its semi-sync off"},
		{Code: "replication_tls", Verdict: MayBeUnverifiable,
			Doc: "A `replication_tls` key is [not in effect](../special/prepare.md#after-changing-the-configuration), which can " +
				"leave the readiness unknown. Run `prepare` again"},
		{Code: "semi_sync_plugin", Verdict: MayBlock,
			Doc: "A MySQL replica lacks one of the two semi-sync plugins, and is not promoted. Run `prepare` again"},
		{Code: "unlike_primary", Verdict: MayBlock,
			Doc: "Applications would notice its settings. Match the primary's, or name them in `may_differ`"},
		{Code: "slow_to_stop", Verdict: Harmless,
			Doc: "`slave_net_timeout` is over 15 s, which [slows a failover](../operate/failover.md#what-slows-a-failover-down). " +
				"Run `prepare`"},
		{Code: "drained", Verdict: MayBlock,
			Doc: "An operator has [drained](../operate/maintenance.md#pauses-and-run-time-settings) the server, or it has a " +
				"[filter](../special/successor.md#ineligible-servers). Only `explain` uses this code"},
		{Code: "external_source", Verdict: MayBlock, Traits: Lasting,
			Explains: []string{"no_acknowledger"},
			Doc:      "The server replicates from [outside the cluster](../special/external-replication.md#external-replication)"},
		{Code: "undone_elsewhere", Verdict: Harmless,
			Doc: "[Readers outside the configuration](../operate/healing.md#other-readers-of-the-binary-log) may keep transactions " +
				"that a flashback has undone. Check them, then run `lockstepctl ack`"},
		{Code: "rebuild_unfinished", Verdict: MayBlock, Effect: KeepsOut, Traits: NeedsRebuild | NeverPlanned,
			Command: "rebuild", Purpose: "copy its data again",
			Offers: []Offer{
				{Operation: "flashback", If: Resumable, Text: "%[1]s. Otherwise run: %[2]s"},
				{Operation: "rebuild", Text: "%[1]s. Otherwise run: %[2]s"},
				{Operation: "rejoin", Force: true, If: Readded, Optional: true, Alternative: true,
					Text: "%[1]s. Or, if you have replaced its data since it was removed, run: %[2]s"},
			},
			Doc: "A rebuild or flashback was [interrupted](../operate/rebuild.md#interruptions) or has failed"},
	}},
	{"Any server", []Entry{
		{Code: "binlog_format", Verdict: Harmless,
			Doc: "The server has `binlog_format=MIXED`. Set it to `ROW`. A replica with `STATEMENT` is not promoted, unless the " +
				"primary has that format too"},
		{Code: "not_durable", Verdict: Harmless,
			Doc: "The server lacks the [flush settings](../setup/servers.md#power-failure)"},
		{Code: "duplicate_server_id", Verdict: MayBlock,
			Explains: []string{"no_acknowledger"},
			Doc:      "Two servers have the same `server_id`"},
		{Code: "duplicate_server_uuid", Verdict: Blocks,
			Doc: "Two MySQL servers have the same `server_uuid`"},
		{Code: "gtid_mode", Verdict: MayBlock, Traits: FollowsOutage,
			Explains: []string{"no_candidate", "no_acknowledger", "replica_may_be_ahead"},
			Doc:      "MySQL's GTIDs are off. Run `prepare`"},
		{Code: "offline_mode", Verdict: MayBlock, Effect: StopsWrites,
			Offers: []Offer{replacePrimary},
			Doc: "MySQL's `offline_mode` keeps clients and replicas from logging in. The server gets no readers; on the primary, " +
				"writes stop without an automatic failover"},
		{Code: "rescue_mode", Verdict: MayBlock, Effect: KeepsOut, Traits: Forcible,
			Explains: []string{"no_candidate", "no_acknowledger", "replica_may_be_ahead"},
			Doc: "The server was started with `innodb_force_recovery` or `innodb_read_only`. Lockstep [leaves it " +
				"alone](../runbooks/replication.md#rescue-mode), and promotes or rejoins it only with `--force`"},
		{Code: "starts_writable", Verdict: Harmless,
			Doc: "On MySQL, a persisted value overrides my.cnf. Run `RESET PERSIST read_only`"},
		{Code: "max_connections", Verdict: MayBlock, Effect: BarsClients,
			Offers: []Offer{replacePrimary},
			Doc:    "The server refuses new clients"},
		{Code: "disk_low", Verdict: Harmless,
			Doc: "The [free space](../runbooks/replication.md#disk-low) is below `min_free_disk`"},
		{Code: "disk_full", Verdict: MayBlock, Effect: StopsWrites,
			Precedes: []string{"not_read_only", "not_healed", "lagging"},
			Explains: []string{"no_acknowledger", "acknowledger_down"},
			Offers:   []Offer{replacePrimary},
			Doc: "The server [waits for disk space](../runbooks/replication.md#disk-low). This is not detected on MariaDB 10.5 or " +
				"before MySQL 8.0.22"},
		{Code: "disk_unknown", Verdict: Harmless, Traits: FollowsOutage,
			Doc: "The free space [cannot be measured](../runbooks/replication.md#disk-low)"},
		{Code: "unsupported", Verdict: MayBlock,
			Explains: unobserved,
			Doc:      "The server runs Galera, Group Replication or an [unsupported version](versions.md)"},
		{Code: "read_only_no_admin", Verdict: BlocksOnReplica,
			Doc: "`read_only=NO_LOCK_NO_ADMIN` blocks the state table. Use `ON`"},
		{Code: "binlog_storage_engine", Verdict: BlocksOnReplica,
			Doc: "`binlog_storage_engine=innodb` is [not supported](versions.md#differences-between-versions)"},
	}},
}

// unobserved are the blockers of a replica that the monitor cannot probe.
var unobserved = []string{"acknowledger_down"}
