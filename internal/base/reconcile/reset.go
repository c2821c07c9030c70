package reconcile

import (
	"maps"
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// Histories are the GTIDs that the servers of a reset-replication had just before the first deletion, by server name.
// Afterwards GTIDs no longer tell whether the servers have the same data. They do as long as none of them changes.
type Histories map[string]History

// History is what a reset deletes on one server. The parts are deleted by separate statements.
type History struct {
	Logged  string `json:"logged,omitempty"`
	Applied string `json:"applied,omitempty"`
}

// HistoryOf returns the history that a probe shows.
func HistoryOf(s *topology.Server) History {
	return History{Logged: s.BinlogState.String(), Applied: s.SlavePos.String()}
}

// leftOf reports whether each part is unchanged or deleted.
func (h History) leftOf(was History) bool {
	return (h.Logged == "" || h.Logged == was.Logged) && (h.Applied == "" || h.Applied == was.Applied)
}

// Deleted reports whether no server has a history left.
func (hs Histories) Deleted() bool {
	for _, h := range hs {
		if h != (History{}) {
			return false
		}
	}
	return true
}

// Deleting returns the intent of a reset that has these histories left. stamped tells whether a server has its own stamp.
func (in Intent) Deleting(left Histories, stamped func(server string) bool) Intent {
	same := map[string]bool{}
	maps.Copy(same, in.SameData)
	for server := range left {
		if same[server] || stamped(server) {
			same[server] = true
		} else {
			delete(same, server)
		}
	}
	in.Histories, in.SameData = left, same
	return in
}

// WithReplaced returns the intent of a reset in which a server no longer has the data that were checked.
func (in Intent) WithReplaced(server string) Intent {
	in.SameData = maps.Clone(in.SameData)
	in.SameData[server] = false
	return in
}

// Replaced reports whether a server was reinstalled or restored during a reset.
func (in Intent) Replaced(server string) bool {
	same, known := in.SameData[server]
	return known && !same
}

// UnfinishedReset reports whether a reset has begun to delete histories and can still be finished: no server is writable,
// and none has gained or lost a transaction. awaited are its servers that do not answer or have been replaced.
func (in Intent) UnfinishedReset(servers []topology.Server) (awaited []string, unfinished bool) {
	if in.Stage != Planned || len(in.Histories) == 0 {
		return nil, false
	}
	for i := range servers {
		s := &servers[i]
		was, takesPart := in.Histories[s.Name]
		switch answers := s.Up() || s.Evidence == topology.Outdated; {
		case answers && s.ReadOnly == topology.No:
			return nil, false
		case !takesPart:
		case !answers || in.Replaced(s.Name):
			awaited = append(awaited, s.Name)
		case !HistoryOf(s).leftOf(was):
			return nil, false
		}
	}
	return awaited, true
}

// ToReconnect returns the channels of server i whose IO thread a reset has stopped without going on to delete anything.
func (in Intent) ToReconnect(servers []topology.Server, g topology.Graph, i int) (names []string) {
	if in.Stage != Planned || len(in.Histories) > 0 {
		return nil
	}
	for _, name := range in.Disconnects[servers[i].Name] {
		if r := Channel(&servers[i], name); r != nil && receiverHalted(r) && !RisksRelayLog(servers, g, i, name) {
			names = append(names, name)
		}
	}
	return names
}

// RisksRelayLog reports whether starting the IO thread of a channel of server i could discard the only copy of a transaction.
// MariaDB empties the relay log if both threads were stopped.
func RisksRelayLog(servers []topology.Server, g topology.Graph, i int, channel string) bool {
	r := Channel(&servers[i], channel)
	sendsAgain := func(source int) bool {
		link := topology.LinkTo(servers, g, source, i)
		return servers[source].Up() && link != nil && link.Name == channel
	}
	return r != nil && r.SQL != "Yes" && servers[i].Unapplied(r) > 0 && !slices.ContainsFunc(g.Sources(i), sendsAgain)
}
