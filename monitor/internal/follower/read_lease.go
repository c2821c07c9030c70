package follower

import (
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/lockconn"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// A primary with lossless semi-sync can be replaced while views still name it. It confirms no write then, but it answers reads.
// A view therefore has a read lease, after which clients hold their requests, and a successor is published only when all
// read leases on its predecessor have ended. Renew and End are the two sides of that rule, and must change together.
// The package comment has the argument.

// Sight is one observation of all servers, for the read leases.
type Sight struct {
	Now      time.Duration
	Timing   locks.Timing
	Mode     election.Mode
	Servers  []topology.Server
	Rows     []locks.Row
	Graph    topology.Graph
	Evidence map[string]Evidence
}

// ReadLease says until when no successor of a primary is published.
type ReadLease struct {
	// Limited is false for a primary that is replaced only after the view has expired. The other fields are zero then.
	Limited bool
	Until   time.Duration
	// HeldFrom is from when on clients wait. It ignores the time before the primary was named, and renewals that came too late.
	HeldFrom time.Duration
	// Again asks for an early observation, to renew the lease in time; zero for none.
	Again time.Duration
}

// ReadLeases keeps the read lease of one process, and what bounds those of all others. The zero value is ready.
type ReadLeases struct {
	channels map[channel]reception
	// unpublishedAt is, by server, from when on it has been seen without the primary lock.
	unpublishedAt map[string]time.Duration
	// server is the primary that has needed a lease of this process since namedAt, and until is the end of that lease.
	server         string
	namedAt, until time.Duration
	// heldFrom is that field of ReadLease.
	heldFrom time.Duration
	// unrivalledUntil is how soon a server that has refused connections can have restarted and succeeded that primary.
	unrivalledUntil time.Duration
}

type channel struct{ replica, source string }

// reception is the last probe of a channel, which was sent at sentAt.
type reception struct {
	sentAt              time.Duration
	connected           bool
	file                string
	position, heartbeat uint64
	received            gtid.Position
	// The replica has last heard from its source between these instants. The first is zero if it is not known.
	heardAfter, heardBefore time.Duration
}

// Observe takes in every observation, whether or not it names a primary.
func (l *ReadLeases) Observe(s *Sight) {
	if l.channels == nil {
		l.channels, l.unpublishedAt = map[channel]reception{}, map[string]time.Duration{}
	}
	for _, link := range s.Graph.Links {
		replica := &s.Servers[link.Replica]
		key := channel{replica.Name, s.Servers[link.Source].Name}
		if last := l.channels[key]; replica.Up() && replica.SentAt > last.sentAt {
			l.channels[key] = last.after(replica, topology.LinkTo(s.Servers, s.Graph, link.Source, link.Replica))
		}
	}
	for i := range s.Rows {
		r, name := &s.Rows[i], s.Servers[i].Name
		if !r.Answered || r.PrimaryLock.State != locks.Free {
			delete(l.unpublishedAt, name)
		} else if _, known := l.unpublishedAt[name]; !known {
			l.unpublishedAt[name] = s.Now
		}
	}
}

// after takes in a newer probe of the channel.
func (r reception) after(replica *topology.Server, c *topology.Replication) reception {
	next := reception{
		sentAt: replica.SentAt, connected: c.IO == "Yes", file: c.ReadFile, position: c.ReadPos, heartbeat: c.Heartbeats,
		received: c.Received, heardAfter: r.heardAfter, heardBefore: r.heardBefore,
	}
	changed := next.file != r.file || next.position != r.position || next.heartbeat != r.heartbeat || !next.received.Equal(r.received)
	if restarted := replica.StartedAt > r.sentAt; changed || restarted || r.sentAt == 0 {
		next.heardBefore = max(replica.SentAt, replica.DoneAt)
	}
	if changed && r.connected && next.connected { // starting or stopping a thread can change the counters too
		next.heardAfter = r.sentAt
	}
	return next
}

// Renew returns the read lease on server p, which this process names as the primary. published is false if it does so
// without the primary lock.
func (l *ReadLeases) Renew(s *Sight, p int, published bool) ReadLease {
	primary, terms := &s.Servers[p], lockconn.ReadLease(s.Timing)
	if l.server != primary.Name {
		l.server, l.namedAt, l.heldFrom, l.until, l.unrivalledUntil = primary.Name, s.Now, s.Now, 0, 0
	}
	if s.Mode == election.None || len(s.Servers) == 1 || primary.SemiSync.Weakness() != "" {
		l.namedAt, l.heldFrom = s.Now, s.Now
		return ReadLease{}
	}
	l.until = max(l.until, s.attachedAt(p)+terms.Unreplaced)
	if published {
		l.until = max(l.until, min(l.unrevokedUntil(s, p), primary.SentAt+terms.Published))
	}
	// Without a majority of all servers, a successor may have confirmed writes and stopped again as soon as the lease had ended.
	// A pledge rules that out, because its monitor publishes the primary while it holds every lock.
	uninterrupted, pledged := s.Now < max(l.until, l.unrivalledUntil), s.Now < s.Evidence[primary.Name].PledgedUntil
	if uninterrupted || pledged || s.Mode == election.MajorityOfAll {
		closedAt, allRefuse := s.othersClosedAt(p)
		l.until = max(l.until, closedAt+terms.Unreplaced)
		if allRefuse {
			l.unrivalledUntil = closedAt + terms.Heard
		}
	}
	if l.until > s.Now {
		l.heldFrom = l.until
	}
	lease := ReadLease{Limited: true, Until: l.until, HeldFrom: l.heldFrom}
	endsSoon, endedLongAgo := l.until-s.Now < s.Timing.Interval*5/4, s.Now-max(l.until, l.namedAt) > s.Timing.Lease
	if endsSoon && !endedLongAgo {
		lease.Again = min(max((l.until-s.Now)/2, terms.Unreplaced/4), s.Timing.Interval)
	}
	return lease
}

// unrevokedUntil is until when nobody publishes a successor of server p without having removed its primary lock.
func (l *ReadLeases) unrevokedUntil(s *Sight, p int) (until time.Duration) {
	primary, heard := s.Servers[p].Name, lockconn.ReadLease(s.Timing).Heard
	for i := range s.Servers {
		sv := &s.Servers[i]
		if i == p || sv.SameAs != "" {
			continue
		}
		if r := l.channels[channel{sv.Name, primary}]; r.heardAfter != 0 {
			until = max(until, r.heardAfter+heard)
		}
		// No other monitor replaces the primary without this lock. With majority_of_running, it needs only those of the replicas.
		neededByOthers := s.Mode == election.MajorityOfAll || topology.LinkTo(s.Servers, s.Graph, p, i) != nil
		if row := &s.Rows[i]; row.ServerLock.State == locks.Self && neededByOthers {
			until = max(until, row.SentAt+s.Timing.Lease)
		}
		// An account that may not see the replication has to infer that the publisher still hears from the primary. Each side
		// of a split pair has a publisher.
		mayBeSuccessor := s.Mode == election.MajorityOfRunning && sv.ReadOnly != topology.Yes
		if e := s.Evidence[primary]; sv.Up() && !sv.ReplicationKnown && e.UseKnown && !mayBeSuccessor {
			until = max(until, min(sv.SentAt, e.Use.Sent)+heard)
		}
	}
	return until
}

// attachedAt is the last instant at which a replica is known to have had its channel to server p.
func (s *Sight) attachedAt(p int) time.Duration {
	at := locks.Unused
	for i := range s.Servers {
		if sv := &s.Servers[i]; sv.Up() && sv.SameAs == "" && topology.LinkTo(s.Servers, s.Graph, p, i) != nil {
			at = max(at, sv.SentAt)
		}
	}
	return at
}

// othersClosedAt is the last instant at which all servers but server p are known to have taken no writes. allRefuse is true if
// none of them ran then.
func (s *Sight) othersClosedAt(p int) (at time.Duration, allRefuse bool) {
	at, allRefuse = s.Now, true
	for i := range s.Servers {
		sv := &s.Servers[i]
		switch refuses := sv.Evidence == topology.Refused; {
		case i == p || sv.SameAs != "":
		case refuses, sv.Up() && sv.ReadOnly == topology.Yes:
			at, allRefuse = min(at, sv.SentAt), allRefuse && refuses
		default:
			return locks.Unused, false
		}
	}
	return at, allRefuse
}

// Succession is a promotion by this process while views may still name the former primary.
type Succession struct {
	// Former is the position of the replaced primary, and At is when the promotion had been answered.
	Former int
	At     time.Duration
	// MajoritySince is when this process gained the majority. Vacated is true if its predecessor's locks had not timed out.
	MajoritySince time.Duration
	Vacated       bool
}

// End returns from when on nobody has a read lease on a replaced primary; zero if that server answers no reads, or has no such leases.
func (l *ReadLeases) End(s *Sight, c Succession) time.Duration {
	former, terms := &s.Servers[c.Former], lockconn.ReadLease(s.Timing).Outlasting()
	if !mayServeUnnoticed(former) {
		return 0
	}
	var revoked time.Duration
	for i := range s.Servers {
		sv := &s.Servers[i]
		if r, known := l.channels[channel{sv.Name, former.Name}]; known {
			revoked = max(revoked, r.heardBefore+terms.Heard)
		}
		if i != c.Former && sv.Up() { // a restart frees the lock of the previous primary monitor before its lease ends
			revoked = max(revoked, min(sv.StartedAt, c.MajoritySince)+s.Timing.Lease)
		}
	}
	if c.Vacated { // that monitor may not know that its sessions have ended
		revoked = max(revoked, c.MajoritySince+s.Timing.Lease)
	}
	if at, known := l.unpublishedAt[former.Name]; known {
		revoked = min(revoked, at+terms.Published)
	}
	end := max(revoked, c.At+terms.Unreplaced)
	if l.server == former.Name {
		end = max(end, l.until)
	}
	return end
}

// Withdrawal is a server that answers and has lost the primary lock. Its read leases last until an instant.
type Withdrawal struct {
	Server string
	Until  time.Duration
}

// Withdrawn describes the server that this process has named last; the zero value unless it had a read lease and has been withdrawn.
func (l *ReadLeases) Withdrawn(s *Sight) Withdrawal {
	at, unpublished := l.unpublishedAt[l.server]
	if !unpublished || l.until == 0 {
		return Withdrawal{}
	}
	return Withdrawal{l.server, max(l.until, at+lockconn.ReadLease(s.Timing).Outlasting().Published)}
}

// mayServeUnnoticed reports whether a failed primary may have read leases, and still answer their holders. A server that
// has stopped or restarted has closed their connections.
func mayServeUnnoticed(former *topology.Server) bool {
	knownToBeLossy := (former.SemiSync.Known || former.SemiSync.NoPlugin) && former.SemiSync.Weakness() != ""
	crashed := former.Evidence == topology.Refused && former.PeerClosed
	return !knownToBeLossy && !crashed && former.Evidence != topology.ShuttingDown && former.Evidence != topology.Outdated
}
