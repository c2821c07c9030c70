package checks

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/topology"
)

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
	// owes reports whether the check waits for an answer about the present run of a server.
	owes func(*topology.Server) bool
}

// owedTo takes the address of a check's field, because checks replace their queries.
func owedTo[T any](q **queries[T]) func(*topology.Server) bool {
	return func(s *topology.Server) bool { return (*q).Owes(s.Name) }
}

// Checked reports whether every check has answered for the present run of a server. Only the primary monitor runs them all.
func (c *Checks) Checked(s *topology.Server) bool {
	return c.leads && s.Up() && !slices.ContainsFunc(c.periodic, func(check scheduled) bool { return check.owes(s) })
}

// schedule lists the periodic checks in the order in which they are polled and report. Two more guards run only in
// ProbeWrites: the write probe, which has a share of its own, and the samples of progress. The comment of a guard says
// what would go unnoticed without it.
func (c *Checks) schedule() []scheduled {
	return []scheduled{
		{&c.Disks, ordinary, owedTo(&c.Disks.queries)},
		{loginChecks{c.Logins}, ordinary, c.Logins.Owes},
		{&c.Settings, guard, c.Settings.owes},              // a successor filters what it applies or logs
		{&c.Acks, guard, c.Acks.owes},                      // semi-sync has fallen back, or an unknown client acknowledges
		{c.kills, guard, owedTo(&c.kills.queries)},         // the primary has confirmed a commit without an acknowledgement
		{&c.Binlogs, ordinary, owedTo(&c.Binlogs.queries)}, // the planners ask again
		{&c.unconfigured, ordinary, owedTo(&c.unconfigured.queries)},
		{c.connections, guard, owedTo(&c.connections.queries)}, // a successor refuses clients
		{c.activity, ordinary, owedTo(&c.activity.queries)},
		{c.intruders, guard, owedTo(&c.intruders.queries)},            // an untrusted session holds the monitors' locks
		{&c.reuse, guard, owedTo(&c.reuse.queries)},                   // a restarted primary has reused GTIDs that a replica has
		{c.closedBinlogs, guard, owedTo(&c.closedBinlogs.queries)},    // the primary confirms commits that no replica receives
		{c.crashedTables, ordinary, owedTo(&c.crashedTables.queries)}, // the server is not used until the search has ended
		{c.harmless, ordinary, owedTo(&c.harmless.queries)},           // an errant transaction counts as harmful until then
		{c.harmlessLogs, ordinary, owedTo(&c.harmlessLogs.queries)},
		{c.errantContents, ordinary, owedTo(&c.errantContents.queries)},
		{c.binlogSizes, ordinary, owedTo(&c.binlogSizes.queries)},
		{c.damagedTables, ordinary, c.damagedTables.owes}, // it can take minutes, and a table can still be repaired after a promotion
		{&c.events, ordinary, owedTo(&c.events.queries)},
		{c.rollovers, ordinary, owedTo(&c.rollovers.queries)}, // its query only ends a fault that the probes or Settings have found
	}
}
