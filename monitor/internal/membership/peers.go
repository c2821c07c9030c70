package membership

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

const codeOtherList = "other_configuration"

// peers is what the announcements say about the lists of the other monitors.
type peers struct {
	// live has each monitor once. It has another list only if no server shows it with this one.
	live []presence.Peer
	// absent names, by server, a live monitor that is not connected to it. unknownTo has those with another list.
	absent, unknownTo map[string]string
	// differs is since when each instance has had another list.
	differs map[uint32]time.Duration
	// unread is true while a server shows a monitor whose list is not known yet. A probe reads only a few new ones.
	unread bool
}

// Observe takes in the rosters of a tick, which are in the order of the rows.
func (k *Keeper) Observe(rows []locks.Row, rosters []presence.Roster) {
	if k.observedAt = k.env.Clock.Now(); !slices.ContainsFunc(rows, disagrees) {
		k.agreedAt = k.observedAt
	}
	before := k.peers.differs
	k.peers = peers{}
	p := &k.peers
	index := map[uint32]int{} // in live, by instance
	connected := make([]map[uint32]bool, len(rosters))
	for server, r := range rosters {
		p.unread = p.unread || r.Incomplete && rows[server].Answered
		connected[server] = make(map[uint32]bool, len(r.Peers))
		for _, peer := range r.Peers {
			connected[server][peer.Instance] = true
			if i, known := index[peer.Instance]; !known {
				index[peer.Instance] = len(p.live)
				p.live = append(p.live, peer)
			} else if !peer.OtherList {
				p.live[i] = peer
			}
		}
	}
	if len(p.live) == 0 {
		return
	}
	p.absent, p.unknownTo, p.differs = map[string]string{}, map[string]string{}, map[uint32]time.Duration{}
	for _, peer := range p.live {
		if since, known := before[peer.Instance]; peer.OtherList && known {
			p.differs[peer.Instance] = since
		} else if peer.OtherList {
			p.differs[peer.Instance] = k.env.Clock.Now()
		}
		for i := range rosters {
			if connected[i][peer.Instance] {
				continue
			}
			if p.absent[rows[i].Server] = peer.Name; peer.OtherList && rows[i].Answered {
				p.unknownTo[rows[i].Server] = peer.Name
			}
		}
	}
}

func disagrees(r locks.Row) bool { return r.Peer == locks.PeerDisagrees }

// MayLag reports whether the holder of the locks has begun to differ so recently that it may have a newer list, which this monitor
// is about to read. A single probe can also miss the configuration lock, because a session gains and loses its locks one by one.
func (k *Keeper) MayLag() bool {
	patience := time.Duration(0)
	if k.agreedAt != 0 {
		patience = k.env.Timing.Interval + k.env.Timing.Timeout
	}
	for _, c := range k.copies {
		if c.Used() {
			patience = max(patience, k.period())
		}
	}
	return k.agreedAt < k.observedAt && k.observedAt-k.agreedAt < patience
}

// unable names a live monitor that would not follow a change, and behind one that has another list.
func (p *peers) unable() string { return p.first(func(o presence.Peer) bool { return !o.Follows }) }
func (p *peers) behind() string { return p.first(func(o presence.Peer) bool { return o.OtherList }) }

func (p *peers) first(is func(presence.Peer) bool) string {
	if i := slices.IndexFunc(p.live, is); i >= 0 {
		return "the monitor " + p.live[i].Name
	}
	return ""
}

// peerFaults is for the holder of the locks: the others see the difference in its configuration lock.
func (k *Keeper) peerFaults(s *snapshot.Snapshot) (out []snapshot.Fault) {
	if s.Election.Role == election.Secondary {
		return nil
	}
	for _, peer := range k.peers.live {
		since, differs := k.peers.differs[peer.Instance]
		switch stored := k.list.Version > 0; {
		case stored && !peer.Follows:
			out = append(out, snapshot.Fault{Code: codeOtherList, Text: "the monitor " + peer.Name + " does not follow the stored server list",
				Remedy: "stop it, upgrade it, or let it read " + k.table().String() + "; its own faults may say more"})
		case differs && s.Now-since >= k.period(): // by then it would have read a new list
			out = append(out, snapshot.Fault{Code: codeOtherList, Text: "the monitor " + peer.Name + " has other servers or votes than this one",
				Remedy: k.listRemedy(peer.Name, "give all monitors the same servers and votes, and reload them")})
		}
	}
	return out
}

// listRemedy is for a monitor with another list. Once a list is stored, editing the files changes nothing.
func (k *Keeper) listRemedy(monitor, forFiles string) string {
	if k.list.Version == 0 {
		return forFiles
	}
	return "let " + monitor + " reach the servers and read " + k.table().String() + "; it then follows the stored list"
}
