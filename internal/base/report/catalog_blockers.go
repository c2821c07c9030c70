package report

// Blockers are the rows of the catalog for the codes that only a verdict uses.
var Blockers = []Group{
	{"Not ready", []Entry{
		{Code: "auto_failover_off", Verdict: Gate, Traits: Local,
			Doc: "This monitor has `auto_failover` off"},
		{Code: "holder_cannot_fail_over", Verdict: Gate,
			Doc: "The primary monitor has `auto_failover` off"},
		{Code: "paused", Verdict: Gate, Traits: Routine,
			Command: "resume", Purpose: "when the reason for the pause is over, resume automatic operations",
			Doc: "An operator has paused automatic operations. Run `lockstepctl resume`"},
		{Code: "failover_block", Verdict: Gate, Traits: Routine,
			Command: "ack", Purpose: "when you know why the last primary failed, acknowledge that failover",
			Means: "Its record in lockstepctl history says whether that failover can have lost a confirmed commit.",
			Doc: "A recent failover [blocks the next one](../operate/failover.md#flapping-and-the-second-failover). Run " +
				"`lockstepctl ack`"},
		{Code: "max_failovers", Verdict: Gate, Traits: Routine,
			Doc: "The daemon has reached `max_failovers`. Run `lockstepctl ack`"},
		{Code: "no_primary_monitor", Verdict: Blocks,
			Doc: "No monitor holds the [majority](../runbooks/majority-lost.md)"},
		{Code: "no_quorum", Verdict: Blocks,
			Doc: "Too few votes are left without the primary. Add a third server, or use `majority_of_running`"},
		{Code: "primary_in_maintenance", Verdict: Blocks,
			Command: "maintenance clear", Purpose: "end the maintenance",
			Doc: "A primary in maintenance is not replaced. End the maintenance"},
		{Code: "replica_may_be_ahead", Verdict: Blocks,
			Doc: "A replica may get the last transaction and cannot [pass it on](../special/successor.md#ineligible-servers). Fix " +
				"it, move it below another, or keep it from acknowledging"},
		{Code: "replica_may_not_follow", Verdict: Blocks,
			Doc: "With [shared filters](../special/filters.md), the successor could refuse a replica that has " +
				"to acknowledge. Complete its binary log, and replicate an unfiltered write in each GTID domain"},
		{Code: "no_acknowledger", Verdict: Blocks, Traits: FollowsLostReplica,
			Offers: []Offer{acceptLoss},
			Doc:    "Too few [semi-sync replicas](../special/successor.md#acknowledgements) would remain"},
		{Code: "unknown_acknowledger", Verdict: Blocks,
			Doc: "A semi-sync client is not a configured replica. Configure it, or turn its semi-sync off"},
		{Code: "lock_kept", Verdict: Blocks,
			Doc: "A client has locked a replica, and `keep_connections` may spare it"},
		{Code: "long_statement", Verdict: Blocks,
			Doc: "The successor, or a replica that must acknowledge and cannot be interrupted, has been in one transaction for 10 " +
				"s"},
		{Code: "data_may_differ", Verdict: Blocks,
			Doc: "The successor ignores replication errors. Remove the setting and compare the data"},
		{Code: "relay_log_discarded", Verdict: Blocks,
			Doc: "`relay_log = \"proceed\"` is set"},
	}},
	{"Readiness unknown", []Entry{
		{Code: "holder_unknown", Verdict: Unverifiable, Traits: Routine,
			Doc: "This monitor cannot tell whether the holder of the locks, such as a MaxScale, would fail over. Ask the holder"},
		{Code: "login_unverified", Verdict: Unverifiable,
			Doc: "`replication_user` cannot log in from the monitor's host, or lacks `REPLICATION SLAVE`. Allow that host, and " +
				"make a client certificate readable there"},
		{Code: "replica_unobserved", Verdict: Unverifiable,
			Doc: "A server may be running, and the monitor cannot log in"},
		{Code: "outage", Verdict: Blocks,
			Doc: "Nothing else blocks, but no primary accepts writes"},
		{Code: "not_checked", Verdict: Unverifiable, Traits: Local | Inconclusive | Temporary,
			Doc: "The monitor has just started, or a check has not answered yet. The check of a former primary's tables can take " +
				"10 minutes"},
	}},
}
