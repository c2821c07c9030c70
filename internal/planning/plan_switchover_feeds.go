package planning

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// read_only does not stop an applier, so a feed of the old primary would commit what the new one lacks. A switchover leaves
// the stop to the operator, who also has to set the feed up again.

// primaryFeed is an external channel of the primary.
type primaryFeed struct {
	name, source string
	// runs is set if either thread does, even without a connection.
	runs bool
	// progress says how far it has been applied.
	progress string
}

// feedsOf returns the external channels of a server.
func (c Cluster) feedsOf(server string) (feeds []primaryFeed) {
	i := c.Index(server)
	for _, r := range c.Servers[i].Replication {
		if slices.Contains(c.Graph.External[i], r.Address()) {
			feeds = append(feeds, primaryFeed{r.Name, r.Address(), r.IO != "No" || r.SQL != "No", c.feedProgress(i, &r)})
		}
	}
	return feeds
}

// feedProgress gives the applied position of a stopped feed of server i, as the options with which a successor continues.
func (c Cluster) feedProgress(i int, r *topology.Replication) string {
	s, source := &c.Servers[i], "MASTER"
	if s.Flavor == topology.MySQL && s.Version.AtLeast(8, 0, 23) {
		source = "SOURCE"
	}
	switch {
	case s.LogReplicaWrites == topology.No:
		return "no other server has its rows, because " + s.Name + " does not log what it applies"
	case r.UsesGTID && s.Flavor == topology.MySQL: // the set is exact even with gaps, and the successor has it too
		set := s.BinlogState.Set().ForUUID(topology.Brought(c.Servers, c.Graph, i)...)
		if set.IsEmpty() { // a restart forgets which channel has brought what
			return "it continues after gtid_executed with " + source + "_AUTO_POSITION=1"
		}
		return fmt.Sprintf("it has applied %s, and continues with %s_AUTO_POSITION=1", set, source)
	case r.UsesGTID: // with several domains, the position in the file is not exact
		if applied := c.appliedFromOutside(s); !applied.IsEmpty() {
			return fmt.Sprintf("it has applied %s, and continues with MASTER_USE_GTID=slave_pos", applied)
		}
	case r.Applied.File != "":
		return "it continues with " + fileOptions(s, r, source)
	}
	return "it shows no applied position"
}

// appliedFromOutside is the position of a MariaDB server in the domains in which no member writes.
func (c Cluster) appliedFromOutside(s *topology.Server) gtid.Position {
	own := func(id gtid.GTID) bool {
		return slices.ContainsFunc(c.Servers, func(o topology.Server) bool { return o.EverSeen && o.DomainID == uint64(id.Domain) })
	}
	return s.SlavePos.Except(own, gtid.Set{})
}

func fileOptions(s *topology.Server, r *topology.Replication, source string) string {
	options := fmt.Sprintf("%[1]s_LOG_FILE=%[2]s, %[1]s_LOG_POS=%[3]d", source, sqlquote.String(r.Applied.File), r.Applied.Offset)
	switch {
	case s.Flavor != topology.MySQL:
		return options + ", MASTER_USE_GTID=no"
	case r.SQLErrno != 0:
		return options + ", but after its error, parallel appliers may have applied later transactions too"
	}
	return options
}

// checkFeeds refuses while an external channel of the primary can write.
func (w *switchoverPlanner) checkFeeds() {
	k, from, feeds := w.k, w.from.Name, w.c.feedsOf(w.from.Name)
	if len(feeds) > 0 && !slices.ContainsFunc(feeds, func(f primaryFeed) bool { return f.runs }) {
		w.checkFeedsAreLogged()
	}
	for _, f := range feeds {
		switch {
		case f.name == "": // even if it is stopped: the demotion would overwrite it
			k.refuse("external_default", "let it apply its relay log, then replace it by a channel with a name", "the default replication "+
				"connection of %s points to %s, outside the cluster: it is needed to replicate from the new primary", from, f.source)
		case f.runs:
			k.refuse("external_source", fmt.Sprintf("run %s on %s, repeat the command, and then set the channel up on the new primary",
				dialect.Of(w.from).StopReplica(f.name), from),
				"the primary %s replicates from %s, outside the cluster, which read_only does not stop", from, f.source)
		default:
			k.doubt("external_source", "override, and then set the channel up on the new primary",
				"the channel %s of %s from %s, outside the cluster, is stopped and is not moved: %s",
				sqlquote.String(f.name), from, f.source, f.progress)
		}
	}
}

// checkFeedsAreLogged refuses while a MariaDB primary has a position from outside that its binary log lacks, as after a filtered
// transaction or a dump. The successor would refuse that position to the old primary, and would itself fetch from an older one.
func (w *switchoverPlanner) checkFeedsAreLogged() {
	if w.from.Flavor != topology.MariaDB || w.from.LogReplicaWrites == topology.No {
		return
	}
	var ids, statements []string
	for applied := range w.c.appliedFromOutside(&w.from).All() {
		if logged, _ := w.from.BinlogPos.Get(applied.Domain); logged.Seq < applied.Seq {
			ids, statements = append(ids, applied.String()), append(statements, attach.Placeholder{ID: applied}.ByHand())
		}
	}
	if len(ids) > 0 {
		w.k.refuse("external_source", fmt.Sprintf("log that position, which changes no data: run %s on %s, and repeat the command",
			strings.Join(statements, "; "), w.from.Name),
			"%s has got as far as %s from outside the cluster without logging that, as after a filtered transaction or a dump, "+
				"so the other servers do not know this position", w.from.Name, strings.Join(ids, ","))
	}
}

// feedWarning says what is left to the operator after the promotion; "" for nothing.
func (w *switchoverPlanner) feedWarning() string {
	var parts []string
	for _, f := range w.c.feedsOf(w.from.Name) {
		parts = append(parts, fmt.Sprintf("do not start the channel %s from %s on %s again; set it up on %s, "+
			"and remove the old channel (%s) when the new one has caught up: %s",
			sqlquote.String(f.name), f.source, w.from.Name, w.to.Name, dialect.Of(w.from).ForgetSource(f.name), f.progress))
	}
	return strings.Join(parts, "; ")
}

// feedsUnchanged holds while the feeds of the primary are as the plan has found them: stopped, at the printed position.
func (w *switchoverPlanner) feedsUnchanged() condition {
	from, planned := w.from.Name, w.c.feedsOf(w.from.Name)
	return func(c Cluster, _ time.Duration) (bool, string) {
		s, _ := c.server(from)
		unseen := !s.Up() || !s.ReplicationKnown
		return unseen || slices.Equal(c.feedsOf(from), planned),
			"an external channel of " + from + " was started or changed during the switchover: stop it, and repeat the command"
	}
}
