package planning

import (
	"cmp"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// PreferenceWait is how long a failover waits for a preferred or same-site server to catch up before it
// promotes the most advanced one.
const PreferenceWait = 3 * time.Second

// preferenceGap is the number of transactions beyond which that is not even tried.
const preferenceGap = 10_000

// donorFor finds the replica from which server i can get all that any replica has, -1 for none. It
// tries the relay that i already follows first.
func (sel selector) donorFor(i, relay int) int {
	for _, j := range append([]int{relay}, sel.c.Graph.Replicas(sel.c.Primary, false)...) {
		if j >= 0 && j != i && sel.hasMost(j) && sel.cannotCatchUp(i, j).Code == "" {
			return j
		}
	}
	return -1
}

// cannotCatchUp says why server i cannot fetch the primary's last transactions from a replica.
func (sel selector) cannotCatchUp(i, donor int) topology.Fault {
	c := sel.c
	s, d := &c.Servers[i], &c.Servers[donor]
	if f := cmp.Or(topology.CannotRelay(c.Servers, c.Graph, c.Primary, donor), outOfOrder(d), sel.refusesReplicas(donor)); f.Code != "" {
		return f
	}
	promotable := "make " + d.Name + " eligible for promotion"
	switch link, purged := c.linkFrom(donor, c.Primary), sel.c.purgedFor(i, *d); {
	case len(s.Replication) > 1 || len(d.Replication) > 1:
		return topology.Fault{Code: "several_sources", Text: s.Name + " or " + d.Name + " has several replication channels", Remedy: promotable}
	case d.Maintenance && link.SQL != "Yes":
		return topology.Fault{Code: "maintenance", Text: "it is in maintenance with its SQL thread stopped", Remedy: "stop its IO thread too"}
	case d.Flavor == topology.MariaDB && d.Omits(link):
		return topology.Fault{Code: "filtered", Text: "its binary log lacks the GTIDs of the transactions that it filters", Remedy: promotable}
	case s.ServerID == d.ServerID:
		return topology.Fault{Code: "duplicate_server_id",
			Text: "it has the server_id of " + s.Name, Remedy: "give each server its own server_id"}
	case unsearched(*d, c.Histories[d.Name], s.SlavePos) != "":
		return topology.Fault{Code: "binlogs_unread", Text: "its binary logs have not all been read, and " + s.Name + " could skip a gap in them",
			Remedy: "wait; or " + promotable}
	case purged != "":
		return topology.Fault{Code: "purged", Text: "it has purged " + purged + ", which " + s.Name + " needs",
			Remedy: "raise binlog_expire_logs_seconds on " + d.Name}
	}
	return topology.Fault{}
}

// worthCatchingUp reports whether to spend PreferenceWait on promoting server i in place of best.
func (sel selector) worthCatchingUp(i, best int) bool {
	return sel.p.RelayLog == operation.RelayLogWait && sel.nearlyLevel(i, best) && sel.cannotCatchUp(i, best).Code == ""
}

// nearlyLevel reports whether direct replica i is applying, and close behind another one.
func (sel selector) nearlyLevel(i, other int) bool {
	link := sel.c.linkFrom(i, sel.c.Primary)
	lagging := link.SecondsBehind == topology.Yes && link.Seconds > uint64(PreferenceWait/time.Second)
	return link.SQL == "Yes" && !lagging && gtid.Backlog(sel.c.Servers[other].CurrentPos, sel.c.Servers[i].CurrentPos) <= preferenceGap
}
