package checks

import "github.com/lockstep-ha/lockstep/internal/base/allowance"

// A check guards data if, without its answer, a confirmed row can be lost or the wrong server promoted. Any other check is
// ordinary: it only informs, or what depends on it waits for the answer.
const (
	guard    = allowance.Safety
	ordinary = allowance.Check
)

// scheduled is a check, and the share of the connections that its queries use.
type scheduled struct {
	periodic
	purpose allowance.Purpose
}

// schedule lists the periodic checks in the order in which they are polled and report. Two more guards run only in
// ProbeWrites: the write probe, which has a share of its own, and the samples of progress. The comment of a guard says
// what would go unnoticed without it.
func (c *Checks) schedule() []scheduled {
	return []scheduled{
		{&c.Disks, ordinary},
		{&c.Logins, ordinary},
		{&c.hosts, ordinary},
		{&c.proxy, ordinary},
		{&c.Settings, guard},   // a successor filters what it applies or logs
		{&c.Acks, guard},       // semi-sync has fallen back, or an unknown client acknowledges
		{c.kills, guard},       // the primary has confirmed a commit without an acknowledgement
		{&c.Binlogs, ordinary}, // the planners ask again
		{&c.unconfigured, ordinary},
		{c.connections, guard}, // a successor refuses clients
		{c.activity, ordinary},
		{c.intruders, guard}, // an untrusted session holds the monitors' locks
		{c.oldLogins, ordinary},
		{&c.reuse, guard},           // a restarted primary has reused GTIDs that a replica has
		{c.closedBinlogs, guard},    // the primary confirms commits that no replica receives
		{c.crashedTables, ordinary}, // the server is not used until the search has ended
		{c.harmless, ordinary},      // an errant transaction counts as harmful until then
		{c.harmlessLogs, ordinary},
		{c.errantContents, ordinary},
		{c.binlogSizes, ordinary},
		{c.damagedTables, ordinary}, // it can take minutes, and a damaged table can still be repaired after a promotion
		{&c.events, ordinary},
		{c.rollovers, ordinary}, // its query only ends a fault that the probes or Settings have found
		{c.certificates, ordinary},
		{c.trust, ordinary},
	}
}
