package operation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// History is what a rejoin has to know of the primary beyond a probe.
type History struct {
	// Oldest is the position at the start of its oldest binary log; Known is false
	// where it could not be read.
	Oldest gtid.Position
	Known  bool
}

// PlanRejoin plans to make a server replicate from the primary. It is read-only
// before anything else, and it is joined only if its GTIDs allow it: errant
// transactions are named and the server is left alone. What is known of the
// server must have been read before what is known of the primary: otherwise a
// transaction that the primary logged in between looks errant. The error is a
// *RefusedError.
func PlanRejoin(c Cluster, p Policy, r Request, h History) (Plan, error) {
	pl := newPlanner(c, p)
	k := &checks{kind: Rejoin, force: r.Force}
	pl.needAccount(k)
	i := c.Index(r.To)
	switch {
	case i < 0:
		k.refuse("no_such_server", "", "there is no server %q", r.To)
	case c.Primary < 0 || !c.Servers[c.Primary].Writable():
		k.refuse("no_primary", "", "there is no primary to rejoin")
	case i == c.Primary:
		k.refuse("is_primary", "", "%s is the primary", r.To)
	}
	if len(k.refusals) > 0 && (i < 0 || i == c.Primary || c.Primary < 0) {
		return Plan{}, k.err()
	}
	s, primary := c.Servers[i], c.Servers[c.Primary]
	if !s.Up() && s.Rebuilding == "" {
		k.refuse("target_down", "", "%s does not answer: %s", s.Name, s.Why())
		return Plan{}, k.err()
	}
	switch {
	case s.Rebuilding != "":
		k.rebuilding(s)
	case s.DoneAt > primary.SentAt:
		k.refuse("too_early", "repeat the command", "%s has to be probed again after %s", primary.Name, s.Name)
	case s.Maintenance:
		k.doubt("maintenance", "clear it", "%s is in maintenance", s.Name)
	case !s.ReplicationKnown:
		k.refuse("replication_unknown", "grant the monitor SLAVE MONITOR", "the replication state of %s cannot be read", s.Name)
	case len(s.Replication) > 1:
		k.refuse("several_sources", "remove all but one", "%s has %d replication connections", s.Name, len(s.Replication))
	}
	var link *topology.Replication
	if len(s.Replication) == 1 && (s.Replication[0].Name == "" || len(c.Graph.External[i]) == 0) { // else that is a feed, and stays
		link = &s.Replication[0]
		if sources := c.Graph.Sources(i); len(sources) == 1 && sources[0] == c.Primary && s.Replication[0].Running() && s.Replication[0].SQLErrno == 0 {
			k.doubt("already_joined", "", "%s replicates from %s already", s.Name, primary.Name)
		}
	}
	fresh := link == nil && len(s.Replication) < 2
	c.checkHistory(k, s, primary, h)
	if fresh && s.CurrentPos.IsEmpty() && s.BinlogState.IsEmpty() && !slices.Contains(c.Blank, s.Name) {
		k.doubt("empty", fmt.Sprintf("rebuild it (lockstepctl call rebuild %[1]s) or seed it from a backup of %[2]s; override only if the binary logs of %[2]s begin with its first write", s.Name, primary.Name),
			"%s has no transactions at all: data that predates the binary logs of %s would be silently missing", s.Name, primary.Name)
	}
	if fresh && s.Flavor == topology.MariaDB && s.LogReplicaWrites == topology.Yes && s.BinlogState.IsEmpty() && !s.SlavePos.IsEmpty() {
		k.doubt("position_unsure", fmt.Sprintf("set gtid_binlog_state and gtid_slave_pos on it to what the backup says (docs/runbooks/errant.md, seeded manually), or lockstepctl call rebuild %s; override if gtid_slave_pos is right", s.Name),
			"%s is at %s, but its binary log has none of that, as after a restore from a backup: the position may be outdated, "+
				"and transactions would be applied twice", s.Name, s.SlavePos)
	}
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	plan := Plan{Kind: Rejoin, To: s.Name, Overrides: k.overrides}
	plan.Reason, _ = Stray(c, i)
	if !s.Sealed() {
		ro := readOnlyStep(c, s)
		ro.seen = topology.Server.Sealed
		plan.Steps = append(plan.Steps, ro)
	}
	if s.Flavor == topology.MySQL && !s.Sealed() {
		// By auto-position it would replicate all the same.
		plan.Steps = append(plan.Steps, waitStep("compare again", s.Name, "it has no transaction that "+primary.Name+" lacks, checked after setting "+
			"read_only", statementLimit,
			"writes made in the meantime are detected", nothingOfItsOwn(s.Name, primary.Name)))
	}
	if fresh {
		plan.Steps = append(plan.Steps, endOpen(s, killOpen))
		plan.Steps = append(plan.Steps, pl.afterDemotion(s)...)
	}
	// A server that could be written to since it was looked at may have more of its
	// own by now: that must be part of what it asks the primary for.
	demote := !s.SlavePos.Equal(s.CurrentPos) || s.ReadOnly != topology.Yes
	if pl.neededToAcknowledge(i) {
		pl.enlist = []int{i}
	}
	join, err := pl.follow(i, link, primary, demote, append(pl.demotedSemiSync(s), pl.acceptOwn(s, primary)...)...)
	if err != nil {
		return Plan{}, err
	}
	plan.Steps = append(plan.Steps, join...)
	return plan, nil
}

// ownLost are the last transactions that a MariaDB server has written itself in each domain, the
// primary has, and the server lacks: a crash has cost it the end of its binary log, or its data is from
// an older backup. A replica skips what bears its own server_id, and its position moves past it all the same.
func ownLost(s, primary topology.Server) []gtid.GTID {
	var lost []gtid.GTID
	for id := range primary.BinlogState.All() {
		cur, _ := s.CurrentPos.Get(id.Domain)
		if uint64(id.Server) == s.ServerID && !s.BinlogState.Contains(id) && cur.Seq < id.Seq {
			lost = append(lost, id)
		}
	}
	return lost
}

// acceptOwn are the statements with which a server takes what it has written itself from another
// one. The settings stay until it is started again: the server looks at them with each transaction,
// and nobody may be there when it has the last one.
func (pl planner) acceptOwn(s, primary topology.Server) []string {
	if s.Flavor == topology.MySQL || len(ownLost(s, primary)) == 0 {
		return nil
	}
	var out []string
	if s.StrictMode != topology.Yes {
		out = append(out, mariadb.StrictModeOn)
	}
	if !s.SemiSync.ReplicaOn && len(pl.demotedSemiSync(s)) == 0 {
		out = append(out, mariadb.SemiSyncReplicaOn)
	}
	return out
}

// checkHistory refuses a server that has transactions which the primary lacks,
// or that needs ones which the primary has purged.
func (c Cluster) checkHistory(k *checks, s, primary topology.Server, h History) {
	switch {
	case s.Flavor != primary.Flavor:
		k.refuse("other_flavor", "", "%s is %s, and the primary %s is %s", s.Name, s.Flavor, primary.Name, primary.Flavor)
		return
	case s.Flavor == topology.MySQL:
		c.checkSets(k, s, primary)
		return
	}
	upstream := gtid.Upstream{State: primary.BinlogState, SlavePos: primary.SlavePos, Oldest: h.Oldest, OldestKnown: h.Known}
	pos := s.CurrentPos
	if errant := gtid.Errant(s.BinlogState, primary.BinlogState); len(errant) > 0 {
		list := make([]string, len(errant))
		for i, e := range errant {
			list[i] = e.String()
		}
		k.refuse("errant", fmt.Sprintf("compare them with %s (mariadb-binlog on %s shows them), save what is needed, then %s", primary.Name, s.Name, anew(s, primary, " --force")),
			"%s has transactions that %s never had, up to %s in each domain: it cannot rejoin", s.Name, primary.Name, strings.Join(list, ", "))
		return
	}
	if v := gtid.CanReplicate(upstream, pos); !v.OK {
		remedy := anew(s, primary, "")
		if slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.SQL == "Yes" && gtid.Backlog(r.Received, s.SlavePos) > 0 }) {
			remedy = "wait: it can rejoin once it has applied enough of its relay log; if that is not enough, " + remedy
		}
		k.refuse("gtid", remedy, "%s cannot replicate from %s: %s", s.Name, primary.Name, v)
		return
	}
	for _, lost := range ownLost(s, primary) {
		last, _ := s.BinlogState.Get(lost.Domain, lost.Server)
		switch {
		case s.SlavePos.IsEmpty() && last.Seq < max(lost.Seq/2, 1):
			k.refuse("gtid", anew(s, primary, ""), "%s had written up to %s, and has %d transactions of its own now: it seems to "+
				"have been reinstalled", s.Name, lost, last.Seq)
			return
		case !s.Version.AtLeast(10, 6, 0):
			k.refuse("gtid", anew(s, primary, ""), "%s has written %s itself and lacks it: before MariaDB 10.6 a replica skips that", s.Name, lost)
			return
		case s.Durability.SyncBinlog == topology.No:
			k.doubt("binlog_unsynced", anew(s, primary, "")+"; override only if its host did not crash or lose power; sync_binlog=1 prevents this",
				"the binary log of %s lacks %s, which it wrote itself; without sync_binlog=1 its tables may still have those changes, "+
					"and they would be applied twice", s.Name, lost)
			return
		}
	}
}

// anew is how a server gets the data of the primary.
func anew(s, primary topology.Server, force string) string {
	return fmt.Sprintf("rebuild it (lockstepctl call rebuild %s%s) or seed it from a backup of %s", s.Name, force, primary.Name)
}

// checkSets is checkHistory for MySQL servers.
func (c Cluster) checkSets(k *checks, s, primary topology.Server) {
	seed := anew(s, primary, "")
	for _, m := range []topology.Server{s, primary} {
		if m.GTIDMode != "ON" {
			k.refuse("gtid_mode", "set gtid_mode = ON", "%s has gtid_mode %s: rejoin requires GTIDs", m.Name, m.GTIDMode)
			return
		}
	}
	have := s.BinlogState.Set()
	v := gtid.CanReplicateMySQL(gtid.MySQLSource{UUID: primary.UUID, Executed: primary.BinlogState.Set().Union(primary.Committing), Purged: primary.Purged}, have)
	errant := c.setErrant(s, primary)
	switch {
	case !errant.IsEmpty():
		k.refuse("errant", fmt.Sprintf("compare them with %s (mysqlbinlog on %s shows them), save what is needed, then %s", primary.Name, s.Name, anew(s, primary, " --force")),
			"%s has transactions that %s never had, %s: it cannot rejoin", s.Name, primary.Name, errant)
	case !v.OK:
		k.refuse("gtid", seed, "%s cannot replicate from %s: %s", s.Name, primary.Name, v)
	}
	if own := s.OwnSet(primary.BinlogState.Set()).Subtract(have); !own.IsEmpty() {
		k.refuse("gtid", seed, "%s has written %s itself and lacks it: a replica skips events with its own server_id", s.Name, own)
	}
}

// nothingOfItsOwn reports whether a MySQL server that has been asked since has no
// transaction that the primary lacks.
func nothingOfItsOwn(server, primary string) func(Cluster, time.Duration) (bool, string) {
	compare := hasNothingOfItsOwn(server, primary, "they were written after it was checked")
	return func(c Cluster, since time.Duration) (bool, string) {
		if s, _ := c.server(server); s.SentAt < since {
			return false, server + " has not answered since"
		}
		return compare(c, since)
	}
}

// setErrant is what a MySQL server has and the primary lacks. What bears the primary's
// UUID it has written itself: it may have yet to commit it, waiting to hear that a
// replica has it. What its feeds bring is not errant.
func (c Cluster) setErrant(s, primary topology.Server) gtid.Set {
	errant := s.BinlogState.Set().Subtract(primary.BinlogState.Set())
	return errant.Subtract(errant.ForUUID(append(topology.Brought(c.Servers, c.Graph, c.Index(s.Name)), primary.UUID)...))
}
