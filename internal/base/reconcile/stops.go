package reconcile

import (
	"maps"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/topology"
)

// Stops are the servers whose replication Lockstep may have stopped and has not seen running since. Any other stop is an
// operator's. The value names the channels, which matters only on a server that has external ones.
// The keys are those of statetable.StopKey. The methods return changed copies.
type Stops map[string][]string

// Has reports whether Lockstep may have stopped a replication thread of a server.
func (s Stops) Has(server string) bool {
	return statetable.OwnStopOf(s, server) != statetable.NoOwnStop
}

// InCluster is what Lockstep may have stopped on the channel of server i to a member. An entry that names only external
// channels says nothing about that one.
func (s Stops) InCluster(servers []topology.Server, g topology.Graph, i int) statetable.OwnStop {
	sv := &servers[i]
	mayBeInternal := func(name string) bool {
		r := Channel(sv, name)
		return r == nil || !slices.Contains(g.External[i], r.Address())
	}
	if len(sv.Replication) > 1 && len(s[sv.Name]) > 0 && !slices.ContainsFunc(s[sv.Name], mayBeInternal) {
		s = s.With(nil)
		delete(s, sv.Name)
	}
	return statetable.OwnStopOf(s, sv.Name)
}

// With adds servers and channels.
func (s Stops) With(more Stops) Stops {
	out := Stops{}
	maps.Copy(out, s)
	for server, channels := range more {
		out[server] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(out[server], channels))))
	}
	return out
}

// Without removes a server.
func (s Stops) Without(server string) Stops {
	out := s.With(nil)
	delete(out, server)
	delete(out, statetable.StopKey(server, true))
	return out
}

// AfterPromotion lists the channels that the duties will start, and no longer those that are meant to stay stopped.
func (s Stops) AfterPromotion(in Intent) Stops {
	out := s.Without(in.To)
	for _, d := range in.Duties {
		if d.ReceiveOnly {
			out[statetable.StopKey(d.Server, true)] = nil
			continue
		}
		switch d.Task {
		case ResumeFeeds:
			out = out.With(Stops{d.Server: slices.Concat(d.Reconnect, d.Resume, d.Start)})
		case Follow, Demote, Join, Enlist:
			out = out.With(Stops{d.Server: {d.Channel}})
			out[d.Server] = slices.DeleteFunc(out[d.Server], func(name string) bool { return slices.Contains(d.Retire, name) })
		case Hold, Detach, Release:
			delete(out, d.Server)
		case EnableEvents, RunPromotionSQL, Confirm:
		}
	}
	return out
}

// Inheriting adds the replicas that the duties of another monitor's open intent may have stopped. The duties do not wait
// for a write, so the row can lack them, and the promotion may never be seen.
func (s Stops) Inheriting(in Intent) Stops {
	return s.With(Stops{}.AfterPromotion(in).Without(in.From).Without(in.To))
}

// Running returns the names of the channels of a server on which no thread is stopped.
func Running(s *topology.Server) (names []string) {
	for _, r := range s.Replication {
		if r.IO != "No" && r.SQL != "No" {
			names = append(names, r.Name)
		}
	}
	return names
}

// halted reports whether a statement, and not an error, has stopped a thread of a channel. Stopping one channel of a
// semi-sync replica ends the IO threads of the others with an error.
func halted(r *topology.Replication) bool {
	if r.SQL == "No" && r.SQLErrno != 0 {
		return false
	}
	return r.SQL == "No" || receiverHalted(r)
}

func receiverHalted(r *topology.Replication) bool {
	return r.IO == "No" && (!mariadb.StoppedReplication(r.IOErrno) || mariadb.LostHeader(r.IOErrno))
}

// onlyChannel is the channel of server i if it has just one, and that leads to a member. A rejoin restarts such a channel.
func onlyChannel(servers []topology.Server, g topology.Graph, i int) *topology.Replication {
	if s := &servers[i]; len(s.Replication) == 1 && len(g.External[i]) == 0 {
		return &s.Replication[0]
	}
	return nil
}

// ToStart returns the channels that Lockstep has stopped on server i and that no rejoin would start: the external ones,
// and the channel to the primary beside them.
func (s Stops) ToStart(servers []topology.Server, g topology.Graph, primary, i int) (names []string) {
	if onlyChannel(servers, g, i) != nil {
		return nil
	}
	link := topology.LinkTo(servers, g, primary, i)
	for _, name := range s[servers[i].Name] {
		r := Channel(&servers[i], name)
		if r != nil && halted(r) && (slices.Contains(g.External[i], r.Address()) || link != nil && link.Name == name) {
			names = append(names, name)
		}
	}
	return names
}

// ToReceive returns the channel to the primary of server i, if Lockstep has stopped only its IO thread and no rejoin would start that.
func (s Stops) ToReceive(servers []topology.Server, g topology.Graph, primary, i int) *topology.Replication {
	if s.InCluster(servers, g, i) != statetable.OwnIOStop || onlyChannel(servers, g, i) != nil {
		return nil
	}
	if link := topology.LinkTo(servers, g, primary, i); link != nil && receiverHalted(link) {
		return link
	}
	return nil
}

// Undone reports whether the probe of server i shows no stop by Lockstep, and no repointing that is left to do.
func (s Stops) Undone(servers []topology.Server, g topology.Graph, primary, i int) bool {
	sv, only := &servers[i], onlyChannel(servers, g, i)
	switch {
	case !sv.Up() || !sv.ReplicationKnown || len(s.ToStart(servers, g, primary, i)) > 0 || s.ToReceive(servers, g, primary, i) != nil:
		return false
	case i == primary:
		return true
	case only != nil && statetable.OwnStopOf(s, sv.Name) == statetable.OwnIOStop:
		return only.IO == "Yes" || only.SQL != "No" && !halted(only) && topology.LinkTo(servers, g, primary, i) != nil
	case only != nil:
		return only.Running() || !halted(only) && topology.LinkTo(servers, g, primary, i) != nil
	}
	return len(sv.Replication) > 0
}

// Reviewed returns what remains of the entry of server i, if its probe followed all statements of Lockstep. An SQL thread
// that still runs was not stopped, so a later stop is an operator's, however long the rest has to wait.
func (s Stops) Reviewed(servers []topology.Server, g topology.Graph, primary, i int) (next Stops, changed bool) {
	switch name := servers[i].Name; {
	case s.Undone(servers, g, primary, i):
		return s.Without(name), true
	case statetable.OwnStopOf(s, name) == statetable.OwnFullStop && onlyReceiverIsLeft(servers, g, i):
		return s.Without(name).With(Stops{statetable.StopKey(name, true): nil}), true
	}
	return s, false
}

// onlyReceiverIsLeft reports whether all SQL threads of server i run, and no external channel has to be started.
func onlyReceiverIsLeft(servers []topology.Server, g topology.Graph, i int) bool {
	sv := &servers[i]
	needsFullEntry := func(r topology.Replication) bool {
		return r.SQL != "Yes" || halted(&r) && slices.Contains(g.External[i], r.Address())
	}
	return sv.Up() && sv.ReplicationKnown && len(sv.Replication) > 0 && !slices.ContainsFunc(sv.Replication, needsFullEntry)
}

// Drained reports whether Lockstep has stopped both threads of a replica with nothing left to apply, so that a failover
// loses nothing by promoting it. A server that has not connected since its start does not know what it had received.
func (s Stops) Drained(sv *topology.Server) bool {
	return statetable.OwnStopOf(s, sv.Name) == statetable.OwnFullStop &&
		slices.ContainsFunc(sv.Replication, func(r topology.Replication) bool {
			return r.IO == "No" && r.SQL == "No" && r.SourceServerID != 0 && sv.Unapplied(&r) == 0
		})
}
