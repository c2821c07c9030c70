package checks

import "github.com/lockstep-ha/lockstep/topology"

// forget ends the facts about a server that a change may have made false. The package comment lists them.
func (c *Checks) forget(s *topology.Server, what change) {
	const (
		process = restarted | replaced
		data    = restored | replaced
		history = rewound | data
	)
	for _, fact := range []struct {
		endedBy change
		end     func(server string)
	}{
		{process | history, func(string) { c.Binlogs.forget(s) }},
		{resumed, c.Binlogs.queries.Renew},
		{process | history, c.binlogSizes.forget},
		{process, c.closedBinlogs.forget},
		{history, c.closedBinlogs.forgetBookmarks},
		{process | history, c.rollovers.forgetSample},

		{history, c.Errant.forget},
		{process | history | newPrimary, c.Errant.forgetSearch},
		{process | history, c.harmless.forget},
		{process | history, c.harmlessLogs.forget},
		{process | history, c.errantContents.forget},
		{process, c.crashedTables.searchAgain},
		{process | demoted, c.damagedTables.searchAgain},

		{process | data, c.Settings.queries.Outdate},
		{replaced, c.Settings.markUnread},
		{process | data, c.Disks.queries.Outdate},
		{process, c.events.queries.Outdate},
		{process, c.connections.queries.Outdate},
		{process, c.activity.forget},
		{process, c.intruders.queries.Renew},
		{replaced, c.unconfigured.forget},
		{process, c.Acks.forgetWaits},
		{process, c.Writes.forget},

		{process | data, c.Logins.OutdateAccounts},
		{replaced, func(string) { c.Logins.Reset() }},
		{process, c.Logins.OutdateProxy},
		{resumed, c.Logins.RenewProxy},
	} {
		if what&fact.endedBy != 0 {
			fact.end(s.Name)
		}
	}
}
