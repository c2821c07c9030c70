package planning

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Searched reports whether all binary logs have been searched for gaps since the server started.
func (h History) Searched() bool { return h.Known && !h.Unread }

// unsearched names the transaction up to which a replica at pos could skip a gap of a MariaDB source that nobody has
// found yet, "" for none. A gap ends at a restart, so a replica that has passed the last one needs no search.
func unsearched(source topology.Server, h History, pos gtid.Position) string {
	if h.Searched() {
		return ""
	}
	for start := range h.Start.All() {
		_, logged := source.BinlogState.Last(start.Domain) // gtid_slave_pos keeps the domains of former sources
		if have, _ := pos.Get(start.Domain); logged && have.Seq < start.Seq {
			return start.String()
		}
	}
	return ""
}

// lacks is the verb for what purgedFor names.
func (c Cluster) lacks(source topology.Server) string {
	if h := c.Histories[source.Name]; !h.Searched() && !h.Start.IsEmpty() {
		return "may lack"
	}
	return "has purged"
}

// opensGap is the fault of a server whose binary log is complete, and would not be once it replicates. If it became a
// source again, MariaDB would let a replica skip the gap without an error. MySQL counts a gap as purged, and refuses.
func opensGap(s topology.Server) topology.Fault {
	unlogged := s.Flavor == topology.MariaDB && s.LogBin == topology.Yes && s.LogReplicaWrites == topology.No
	complete := !s.BinlogState.IsEmpty() && gtid.Covers(s.BinlogState, s.CurrentPos)
	applies := slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.SQL == "Yes" })
	if !unlogged || !complete || applies {
		return topology.Fault{}
	}
	return topology.Fault{Code: "no_binlog",
		Text:   s.Name + " does not log what it replicates (log_slave_updates), so replication would leave a gap in its binary log",
		Remedy: "set log_slave_updates=ON in the my.cnf of " + s.Name + " and restart it; override only if it will never be a source again"}
}

// planAcknowledgers finds the acknowledgers of target i, and decides whether the old primary follows it.
func (w *switchoverPlanner) planAcknowledgers(i int) acknowledgers {
	w.b.detachesPrimary = w.from.UnloggedBeyond(&w.c.Servers[i]) != "" // replication could overwrite those rows
	if w.b.detachesPrimary {
		return w.b.acknowledgers(i)
	}
	gap, withOld := opensGap(w.from), w.b.acknowledgers(i)
	if gap.Code == "" {
		return withOld
	}
	w.b.detachesPrimary = true
	without := w.b.acknowledgers(i)
	if without.shortage.Code == "" || withOld.shortage.Code != "" {
		return without
	}
	w.k.doubt("no_binlog", "add a semi-sync replica; or "+gap.Remedy, "%s, and only it could acknowledge the commits of %s", gap.Text, w.c.Servers[i].Name)
	w.b.detachesPrimary = false
	return withOld
}

// detachment is the part of a plan's reason that says that the old primary does not follow.
func (w *switchoverPlanner) detachment() string {
	if !w.b.detachesPrimary {
		return ""
	}
	if w.from.UnloggedBeyond(&w.to) != "" {
		return "; " + w.from.Name + " keeps its unlogged rows, and does not replicate"
	}
	return "; " + w.from.Name + " does not replicate until it is restarted with log_slave_updates=ON"
}
