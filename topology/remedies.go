package topology

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// This file words the remedies that touch a replication channel. A relay log may have the only copy of a confirmed commit.
// While both threads are stopped, a change of the channel deletes it, and so does starting a MariaDB channel that uses GTIDs.

const (
	bothThreads = ""
	ioThread    = " IO_THREAD"
	sqlThread   = " SQL_THREAD"

	relayLogRunbook = "docs/runbooks/relay-log.md#applying-a-relay-log"
)

// channelStatement starts or stops threads of a channel, as people write that.
func (s *Server) channelStatement(verb, threads, channel string) string {
	switch {
	case s.Flavor == MySQL && (channel != "" || len(s.Replication) > 1): // without the clause it applies to all channels
		return verb + " REPLICA" + threads + " FOR CHANNEL " + sqlquote.String(channel)
	case s.Flavor == MySQL:
		return verb + " REPLICA" + threads
	case channel != "":
		return verb + " SLAVE " + sqlquote.String(channel) + threads
	}
	return verb + " SLAVE" + threads
}

// restartThread keeps the relay log, provided that the other thread runs.
func (s *Server) restartThread(thread, channel string) string {
	return s.channelStatement("STOP", thread, channel) + "; " + s.channelStatement("START", thread, channel)
}

// startChannel is the remedy for a stopped channel. source is nil if it is no member.
func (s *Server) startChannel(r *Replication, source *Server, servers []Server) string {
	return cmp.Or(s.applyFirst(r, source, servers), s.channelStatement("START", bothThreads, r.Name)+" on "+s.Name)
}

// resumeChannel is startChannel as the end of a sentence, with the statement last.
func (s *Server) resumeChannel(r *Replication, source *Server, servers []Server) string {
	return cmp.Or(s.applyFirst(r, source, servers), "run on "+s.Name+": "+s.channelStatement("START", bothThreads, r.Name))
}

// applyFirst is the remedy for a channel whose start could lose transactions, and "" for any other.
func (s *Server) applyFirst(r *Replication, source *Server, servers []Server) string {
	discards := s.Flavor != MySQL && r.UsesGTID && r.IO == "No" && r.SQL == "No" && s.Unapplied(r) > 0
	// The source may fail before it has sent the transactions again, so a third server must have them too.
	hasCopy := func(o Server) bool {
		return o.Name != s.Name && o.Name != source.Name && o.SameAs == "" && resends(&o, r)
	}
	if discards && (!resends(source, r) || !slices.ContainsFunc(servers, hasCopy)) {
		return "make " + s.Name + " apply its relay log, which starting its replication would discard: " + relayLogRunbook
	}
	return ""
}

// serverAt is nil for a negative index.
func serverAt(servers []Server, i int) *Server {
	if i < 0 {
		return nil
	}
	return &servers[i]
}

// resends reports whether a MariaDB source has all that a channel has received.
func resends(source *Server, r *Replication) bool {
	return source != nil && source.Up() && r.Received.Without(source.BinlogState).IsEmpty()
}

// removeChannel is the remedy for a channel that is not wanted. It leaves the other channels alone.
func (s *Server) removeChannel(r *Replication) string {
	reset := s.channelStatement("RESET", " ALL", r.Name)
	return fmt.Sprintf("when %s has applied its relay log, run %s; %s on %[1]s",
		s.Name, s.channelStatement("STOP", bothThreads, r.Name), reset)
}

// removeFeed is removeChannel for an external channel that the primary has too. Once it is stopped, its relay log must not be
// applied any more: the rows would also come from the primary.
func (s *Server) removeFeed(r *Replication) string {
	if r.IO == "No" && r.SQL == "No" {
		return "run " + s.channelStatement("RESET", " ALL", r.Name) + " on " + s.Name
	}
	return s.removeChannel(r)
}

// restartWith is the remedy for a setting that needs a restart, after which a replica has no relay log.
func (s *Server) restartWith(change string) string {
	remedy := change + " the my.cnf of " + s.Name + " and restart it"
	if len(s.Replication) > 0 {
		remedy += " when it has applied its relay log"
	}
	return remedy
}

// logUpdates is the server's name for the variable that makes a replica log what it applies.
func (s *Server) logUpdates() string {
	if s.Flavor == MySQL && s.Version.AtLeast(8, 0, 26) {
		return "log_replica_updates"
	}
	return "log_slave_updates"
}

// skipStart is the server's name for the option that keeps its channels stopped after a restart.
func (s *Server) skipStart() string {
	if s.Flavor == MySQL && s.Version.AtLeast(8, 0, 26) {
		return "skip_replica_start"
	}
	return "skip_slave_start"
}

// endDelay has no statement for MariaDB, which keeps the relay log only if it is given the position there.
func (s *Server) endDelay(r *Replication) string {
	if s.Flavor != MySQL || r.IO == "No" {
		return "remove the delay of " + s.Name + " in the way that keeps its relay log: " + relayLogRunbook
	}
	return fmt.Sprintf("on %s: %s; CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0 FOR CHANNEL %s; %s", s.Name,
		s.channelStatement("STOP", sqlThread, r.Name), sqlquote.String(r.Name), s.channelStatement("START", sqlThread, r.Name))
}

// endUntil restarts one thread at a time. On MariaDB, the source enforces an UNTIL by GTID until the IO thread reconnects.
func (s *Server) endUntil(r *Replication) string {
	switch {
	case s.Flavor == MySQL:
		return "on " + s.Name + ": " + s.restartThread(sqlThread, r.Name)
	case r.IO == "No":
		return "make " + s.Name + " apply the rest of its relay log: " + relayLogRunbook
	}
	return "on " + s.Name + ": " + s.restartThread(sqlThread, r.Name) + "; " + s.restartThread(ioThread, r.Name)
}

// reconnectAfter runs a statement and makes a replica connect again, so that a semi-sync setting takes effect.
func (s *Server) reconnectAfter(statement string) string {
	run, channel := "run "+statement+" on "+s.Name, ""
	switch {
	case len(s.Replication) > 1:
		return run + ". Then restart the IO thread of its channel from the primary while the SQL thread runs"
	case len(s.Replication) == 0:
	case s.Flavor != MySQL && s.Replication[0].SQL != "Yes":
		return run + ". Then restart its IO thread once its SQL thread runs"
	default:
		channel = s.Replication[0].Name
	}
	return "run: " + statement + "; " + s.restartThread(ioThread, channel) + " on " + s.Name
}

// followsItself reports whether a channel of server i has that server's own address, as in a restored copy of its replica.
// A loopback address may also be the one by which only the monitor reaches another server.
func followsItself(servers []Server, i int, r *Replication) bool {
	s := &servers[i]
	meansOther := func(o Server) bool { return o.Name != s.Name && o.Address == r.Address() }
	return r.IO != "Yes" && addressee(servers, i, r) == i && findSource(servers, i, r) < 0 && !slices.ContainsFunc(servers, meansOther)
}

func (s *Server) ownAddressFault(r *Replication, primary bool) Fault {
	f := Fault{CodeNotReplicating, s.Name + " is set to replicate from itself (" + r.Address() + ")", "rejoin " + s.Name}
	if primary || r.Name != "" || len(s.Replication) > 1 { // a rejoin would leave that channel
		f.Remedy = s.removeChannel(r)
	}
	return f
}
