package operation

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// restartFeeds is the step after which the feeds of a server, which are its other connections, receive
// though one was stopped. Whether what arrives has the header of semi-sync the server remembers once for all
// connections, and forgets when any IO thread ends: each of the others ends with an error at its next event, also
// one that was started meanwhile, named by follows. So all are stopped before the first is started. Those in ended stay stopped.
func restartFeeds(s topology.Server, link *topology.Replication, ended []string, follows ...string) []Step {
	d := dialect.Of(s)
	var stop, start []string
	for _, r := range s.Replication {
		if (link == nil || r.Name != link.Name) && !slices.Contains(ended, r.Name) && receives(r) {
			stop, start = append(stop, d.StopReceiving(r.Name)), append(start, d.StartReceiving(r.Name))
		}
	}
	if len(stop) == 0 {
		return nil
	}
	for _, name := range follows { // last and first, since commits may wait for it
		stop, start = append(stop, d.StopReceiving(name)), slices.Insert(start, 0, d.StartReceiving(name))
	}
	st := step("restart feeds", s.Name, 2*asideLimit+s.StopTakes, "its other channels are receiving: stopping a channel of a "+
		"semi-sync replica disconnects them",
		d.Hurried(append(stop, start...)...)...)
	st.soft, st.aside, st.leads = true, true, len(follows) > 0
	st.seen = func(topology.Server) bool { return false } // a thread that runs may be about to end: it is sent again
	return []Step{st}
}

// follow is repoint for a server that may have feeds. link is its connection to the old source, nil for none.
func (pl planner) follow(i int, link *topology.Replication, to topology.Server, demote bool, first ...string) ([]Step, error) {
	connection := ""
	if link != nil {
		connection = link.Name
	}
	s, ended := pl.c.Servers[i], pl.sharedFeeds(i, to)
	var end []string
	for _, name := range ended {
		end = append(end, dialect.Of(s).StopReplica(name))
	}
	lane, err := pl.repoint(i, connection, to, demote, append(end, first...)...)
	acknowledges := s.SemiSync.ReplicaOn || slices.Contains(first, mariadb.SemiSyncReplicaOn) || slices.Contains(pl.enlist, i)
	if err != nil || !acknowledges {
		return lane, err
	}
	return slices.Insert(lane, 1, restartFeeds(s, link, ended, connection)...), nil
}

// receives reports whether a feed is not one that was stopped on purpose, which keeps the error of its IO thread.
func receives(r topology.Replication) bool {
	return r.IO != "No" || (mariadb.LostHeader(r.IOErrno) && r.SQL != "No")
}

// feedsGoOn are the lanes in which the feeds of a new primary go on, and those that the old one had and that were
// stopped on the new one for that reason. link is its connection to the old one, nil for none.
func (pl planner) feedsGoOn(to topology.Server, link *topology.Replication) [][]Step {
	var lane []Step
	from, held := pl.c.Servers[pl.c.Primary], pl.heldFeeds(to, link)
	var resumed []string
	for _, r := range to.Replication {
		if !from.Up() && r.UsesGTID && r.IO == "No" && r.SQL == "No" && r.SQLErrno == 0 && slices.Contains(pl.c.Graph.External[pl.c.Primary], r.Address()) {
			resumed = append(resumed, r.Name)
		}
	}
	if to.Flavor == topology.MySQL && len(held)+len(resumed) > 0 && pl.semiSyncAsPrimary(from).Waits() {
		lane = append(lane, waitStep("wait to go on with feeds", to.Name, "a replica that can acknowledge is connected", confirmLimit, "transactions from external "+
			"channels can commit", hasReplica(to.Name)))
	}
	if to.SemiSync.ReplicaOn {
		lane = append(lane, restartFeeds(to, link, nil)...)
	}
	if len(held) > 0 {
		st := step("apply feeds", to.Name, asideLimit, to.Name+" applies transactions from its external channels", each(held, dialect.Of(to).StartApplying)...)
		st.soft, st.aside = true, true
		st.seen = func(s topology.Server) bool { // else it is sent again
			return !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return slices.Contains(held, r.Name) && r.SQL != "Yes" })
		}
		lane = append(lane, st)
	}
	for _, name := range resumed {
		st := step("start feed", to.Name, asideLimit, to.Name+" takes over the external channels of "+from.Name, dialect.Of(to).StartReplica(name))
		st.soft, st.aside = true, true
		lane = append(lane, st)
	}
	if len(lane) == 0 {
		return nil
	}
	return [][]Step{lane}
}

// sharedFeeds are the connections of server i out of the cluster that lead where one of a new primary does, and none of
// the old one: from then on the server would get the same transactions over two ways, and MariaDB fail at the second. MySQL
// does not, but it would never acknowledge to the new primary what it has already.
func (pl planner) sharedFeeds(i int, to topology.Server) []string {
	var out []string
	g, s, from := pl.c.Graph, pl.c.Servers[i], pl.c.Servers[pl.c.Primary]
	for _, r := range s.Replication {
		a := r.Address()
		if s.Name != to.Name && receives(r) && slices.Contains(g.External[i], a) && (from.Name == to.Name || !slices.Contains(g.External[pl.c.Primary], a)) &&
			slices.ContainsFunc(to.Replication, func(t topology.Replication) bool { return t.Address() == a && receives(t) && t.SQL == "Yes" }) {
			out = append(out, r.Name)
		}
	}
	return out
}

// feedLimit is how long a new primary may take to get what others have by a feed that it has too.
const feedLimit = 3 * time.Second

// levelFeeds are the steps after which no other replica has more than a new primary by a feed of both. Else the primary
// would refuse it (error 1236), and could not get the rest either where its commits wait for that replica. Only the SQL
// thread is stopped: see restartFeeds.
func (pl planner) levelFeeds(to topology.Server) []Step {
	domains := topology.FeedDomains(pl.c.Servers, pl.c.Graph, pl.c.Primary)
	var out []Step
	var names []string
	for _, i := range pl.c.Graph.Replicas(pl.c.Primary, false) {
		s := pl.c.Servers[i]
		if !s.Up() || s.SameAs != "" || s.Maintenance || s.Rebuilding != "" {
			continue
		}
		for _, name := range pl.sharedFeeds(i, to) {
			st := step("hold feed", s.Name, asideLimit, s.Name+" does not get ahead of "+to.Name+", which relays its external channels", dialect.Of(s).StopApplying(name))
			st.undo = dialect.Of(s).StartApplying(name)
			st.Undo, st.soft, st.aside = st.undo, true, true
			out, names = append(out, st), append(names, s.Name)
		}
	}
	if len(out) == 0 || (len(domains) == 0 && to.Flavor == topology.MariaDB) {
		return out
	}
	wait := waitStep("level feeds", to.Name, "it has caught up with the others on shared external channels", feedLimit, "they can replicate from "+to.Name, func(c Cluster, since time.Duration) (bool, string) {
		now, _ := c.server(to.Name)
		for _, name := range names {
			s, _ := c.server(name)
			if s.Up() && s.SentAt < since {
				return false, name + " has not answered since"
			}
			left := s.SlavePos.Except(func(id gtid.GTID) bool {
				have, _ := now.SlavePos.Get(id.Domain)
				return !slices.Contains(domains, id.Domain) || have.Seq >= id.Seq
			}, now.BinlogState.Set())
			if s.Flavor == topology.MySQL {
				left = gtid.PositionOfSet(left.Set().ForUUID(topology.Brought(c.Servers, c.Graph, c.Index(name))...))
			}
			if s.Up() && !left.IsEmpty() {
				return false, name + " has " + left.String() + ", and can follow only when " + to.Name + " has it too"
			}
		}
		return true, ""
	})
	wait.soft = true
	return append(out, wait)
}

// heldFeeds are the feeds of a new primary that apply nothing while it is promoted. On MySQL a commit that waits for a semi-sync
// acknowledgement keeps RESET REPLICA from ending, which keeps everybody from seeing how the server
// replicates: no replica would ever be pointed to it, and acknowledge that commit.
func (pl planner) heldFeeds(to topology.Server, link *topology.Replication) []string {
	var out []string
	for _, r := range to.Replication {
		if to.Flavor == topology.MySQL && to.SemiSync.ReplicaOn && (link == nil || r.Name != link.Name) && r.SQL == "Yes" {
			out = append(out, r.Name)
		}
	}
	return out
}

// holdFeeds is the step that stops them. It comes before the other connection is stopped: a feed that breaks by that in the
// middle of a transaction takes a minute to stop.
func (pl planner) holdFeeds(to topology.Server, link *topology.Replication) []Step {
	held, d := pl.heldFeeds(to, link), dialect.Of(to)
	if len(held) == 0 {
		return nil
	}
	var broken []string
	for _, r := range to.Replication {
		if slices.Contains(held, r.Name) && r.IO == "No" && receives(r) {
			broken = append(broken, r.Name)
		}
	}
	st := step("hold feeds", to.Name, asideLimit, "none of their commits waits for an acknowledgement while "+to.Name+" is promoted",
		append(each(broken, d.StartReceiving), each(held, d.StopApplying)...)...)
	st.undo = strings.Join(each(held, d.StartApplying), ";")
	st.Undo, st.soft, st.aside = st.undo, true, true
	return []Step{st}
}

// each is a statement for each of some connections.
func each(connections []string, statement func(string) string) []string {
	out := make([]string, len(connections))
	for i, c := range connections {
		out[i] = statement(c)
	}
	return out
}
