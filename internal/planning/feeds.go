package planning

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/topology"
)

// receivingFeeds are the feeds of a server, which are its channels other than link, without those in ended and those
// that were stopped on purpose.
func receivingFeeds(s topology.Server, link *topology.Replication, ended []string) (names []string) {
	for _, r := range s.Replication {
		if (link == nil || r.Name != link.Name) && !slices.Contains(ended, r.Name) && receives(r) {
			names = append(names, r.Name)
		}
	}
	return names
}

// restartFeeds is the step after which some feeds receive although another channel was stopped. A server remembers once for
// all channels whether events have the header of semi-sync, and forgets that when any IO thread ends. Each other IO thread
// then fails at its next event, including one that was started meanwhile, named by follows. So all are stopped before the first is started.
func restartFeeds(s topology.Server, feeds []string, follows ...string) []Step {
	if len(feeds) == 0 {
		return nil
	}
	d := dialect.Of(s)
	stop, start := each(feeds, d.StopReceiving), each(feeds, d.StartReceiving)
	for _, name := range follows { // last and first, since commits may wait for it
		stop, start = append(stop, d.StopReceiving(name)), slices.Insert(start, 0, d.StartReceiving(name))
	}
	after := "its other channels are receiving: stopping a channel of a semi-sync replica disconnects them"
	return []Step{newStep("restart external channels", s.Name, 2*asyncLimit+s.StopTakes, after, statement{
		sql: d.Hurried(append(stop, start...)...), async: true, repoints: len(follows) > 0,
		retryPatience: time.Second, tookEffect: never, // a running thread may be about to fail
	}).asOptional()}
}

// receives reports whether a feed is not one that was stopped on purpose, which keeps the error of its IO thread.
func receives(r topology.Replication) bool {
	return r.IO != "No" || (mariadb.LostHeader(r.IOErrno) && r.SQL != "No")
}

// feedDuties let the feeds of a new primary go on, and start those that were stopped there because the old primary had
// them. link is its channel to the old primary, nil for none.
func (b builder) feedDuties(to topology.Server, link *topology.Replication) []reconcile.Duty {
	d := reconcile.Duty{Server: to.Name, Task: reconcile.ResumeFeeds, Resume: b.heldFeeds(to, link)}
	for _, r := range to.Replication {
		if !b.c.Servers[b.c.Primary].Up() && r.UsesGTID && r.IO == "No" && r.SQL == "No" && r.SQLErrno == 0 &&
			slices.Contains(b.c.Graph.External[b.c.Primary], r.Address()) {
			d.Start = append(d.Start, r.Name)
		}
	}
	d.SemiSync = to.Flavor == topology.MySQL && len(d.Resume)+len(d.Start) > 0 && b.primarySemiSync().Waits()
	if to.SemiSync.ReplicaOn {
		d.Reconnect = receivingFeeds(to, link, nil)
	}
	if len(d.Reconnect)+len(d.Resume)+len(d.Start) == 0 {
		return nil
	}
	return []reconcile.Duty{d}
}

// resumeFeeds are the steps of that duty.
func resumeFeeds(to topology.Server, from string, d reconcile.Duty) (steps []Step) {
	if d.SemiSync {
		steps = append(steps, waitStep("wait for semi-sync replica", to.Name, "a replica that can acknowledge is connected", confirmLimit,
			"transactions from external channels can commit", hasReplica(to.Name)))
	}
	steps = append(steps, restartFeeds(to, d.Reconnect)...)
	if len(d.Resume) > 0 {
		applying := func(s topology.Server) bool {
			return !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return slices.Contains(d.Resume, r.Name) && r.SQL != "Yes" })
		}
		steps = append(steps, newStep("resume external channels", to.Name, asyncLimit, to.Name+" applies transactions from its external channels",
			statement{sql: each(d.Resume, dialect.Of(to).StartApplying), async: true, tookEffect: applying}).asOptional())
	}
	for _, name := range d.Start {
		steps = append(steps, newStep("start external channel", to.Name, asyncLimit, to.Name+" takes over the external channels of "+from,
			statement{sql: []string{dialect.Of(to).StartReplica(name)}, async: true}).asOptional())
	}
	return steps
}

// sharedFeeds are the connections of server i out of the cluster that lead where one of a new primary does, and none of
// the old one: from then on the server would get the same transactions over two ways, and MariaDB fail at the second. MySQL
// does not, but it would never acknowledge to the new primary what it has already.
func (b builder) sharedFeeds(i int, to topology.Server) []string {
	var out []string
	g, s, from := b.c.Graph, b.c.Servers[i], b.c.Servers[b.c.Primary]
	for _, r := range s.Replication {
		a := r.Address()
		if s.Name != to.Name && receives(r) && slices.Contains(g.External[i], a) &&
			(from.Name == to.Name || !slices.Contains(g.External[b.c.Primary], a)) &&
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
func (b builder) levelFeeds(to topology.Server) []Step {
	domains := topology.FeedDomains(b.c.Servers, b.c.Graph, b.c.Primary)
	var out []Step
	var names []string
	paused := map[string][]string{} // channels by server
	for _, i := range b.c.Graph.Replicas(b.c.Primary, false) {
		s := b.c.Servers[i]
		if !s.Up() || s.SameAs != "" || s.Maintenance || s.Rebuilding != "" {
			continue
		}
		for _, name := range b.sharedFeeds(i, to) {
			d, after := dialect.Of(s), s.Name+" does not get ahead of "+to.Name+", which relays its external channels"
			st := newStep("pause shared external channel", s.Name, asyncLimit, after,
				statement{sql: []string{d.StopApplying(name)}, undo: []string{d.StartApplying(name)}, async: true}).asOptional()
			out, names = append(out, st), append(names, s.Name)
			paused[s.Name] = append(paused[s.Name], name)
		}
	}
	if len(out) == 0 || (len(domains) == 0 && to.Flavor == topology.MariaDB) {
		return out
	}
	level := func(c Cluster, since time.Duration) (bool, string) {
		now, _ := c.server(to.Name)
		for _, name := range names {
			s, _ := c.server(name)
			if s.Up() && s.SentAt < since {
				return false, name + " has not answered since"
			}
			if ok, why := feedsPaused(s, paused[name]); s.Up() && !ok {
				return false, why
			}
			if left := c.missingExternal(now, s, domains); s.Up() && !left.IsEmpty() {
				return false, name + " has " + left.String() + ", and can follow only when " + to.Name + " has it too"
			}
		}
		return true, ""
	}
	return append(out,
		waitStep("catch up on external channels", to.Name, "it has caught up with the others on shared external channels", feedLimit,
			"they can replicate from "+to.Name, level).asOptional())
}

// heldFeeds are the feeds of a new primary that apply nothing while it is promoted. On MySQL a commit that waits for a semi-sync
// acknowledgement keeps RESET REPLICA from ending, which keeps everybody from seeing how the server
// replicates: no replica would ever be pointed to it, and acknowledge that commit.
func (b builder) heldFeeds(to topology.Server, link *topology.Replication) []string {
	var out []string
	for _, r := range to.Replication {
		if to.Flavor == topology.MySQL && to.SemiSync.ReplicaOn && (link == nil || r.Name != link.Name) && r.SQL == "Yes" {
			out = append(out, r.Name)
		}
	}
	return out
}

// holdFeeds are the steps that stop them. They come before the other connection is stopped: a feed that breaks by that in the
// middle of a transaction takes a minute to stop. If a feed does not stop within limit, there is no promotion.
func (b builder) holdFeeds(to topology.Server, link *topology.Replication, limit time.Duration) []Step {
	held, d := b.heldFeeds(to, link), dialect.Of(to)
	if len(held) == 0 {
		return nil
	}
	var broken []string
	for _, r := range to.Replication {
		if slices.Contains(held, r.Name) && r.IO == "No" && receives(r) {
			broken = append(broken, r.Name)
		}
	}
	var release []string
	if to.SemiSync.PrimaryOn && !b.p.LeaveSemiSync { // a commit that waits for an acknowledgement would block the stop
		release = []string{d.SemiSyncPrimaryOff()}
	}
	after := "none of their commits waits for an acknowledgement while " + to.Name + " is promoted"
	pause := newStep("pause external channels", to.Name, asyncLimit, after, statement{
		sql: slices.Concat(release, each(broken, d.StartReceiving), each(held, d.StopApplying)), undo: each(held, d.StartApplying), async: true,
	})
	paused := func(c Cluster, _ time.Duration) (bool, string) {
		s, _ := c.server(to.Name)
		return feedsPaused(s, held)
	}
	wait := waitStep("wait for external channels to pause", to.Name, "their SQL threads have stopped", limit, after, paused)
	return []Step{pause, wait}
}

// feedsPaused reports whether the SQL threads of some feeds have stopped. The step that stops them does not wait for that.
func feedsPaused(s topology.Server, feeds []string) (ok bool, why string) {
	if slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return slices.Contains(feeds, r.Name) && r.SQL == "Yes" }) {
		return false, s.Name + " still applies transactions from an external channel"
	}
	return true, ""
}

// each is a statement for each of some connections.
func each(connections []string, statement func(string) string) []string {
	out := make([]string, len(connections))
	for i, c := range connections {
		out[i] = statement(c)
	}
	return out
}
