package evidence

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// This file tells the changes that a person has made from those of Lockstep or a restart. doc.go has the rule.

// ManualChange is what an operator or another tool has done to a server. The values are stored.
type ManualChange string

// Values of ManualChange.
const (
	Unchanged       ManualChange = ""
	WritesStopped   ManualChange = "read_only"
	ReceiverStopped ManualChange = "stopped"
	ChannelRemoved  ManualChange = "detached"
)

// Baseline is how a server was while no statement of Lockstep was on its way there. The zero value proves nothing.
type Baseline struct {
	// Primary is true if the server took writes as the primary.
	Primary bool `json:"primary,omitempty"`
	// Source is the address of a replica's only source.
	Source string `json:"source,omitempty"`
	// ReadOnly is true if that replica took no writes.
	ReadOnly bool `json:"read_only,omitempty"`
	// Settled is true if no channel was as an interrupted operation leaves it.
	Settled bool `json:"settled,omitempty"`
}

// Watch is what is known about who has changed one server.
type Watch struct {
	Baseline
	Change ManualChange `json:"change,omitempty"`
	// SeenAt is the last probe for which both held.
	SeenAt time.Duration `json:"-"`
	// boot and session are those of that probe, if it was this monitor's.
	boot    Boot
	session uint64
}

// Look is one probe of a server, with what Lockstep may be doing there.
type Look struct {
	Server *topology.Server
	// Session is the connection that holds the server's lock; zero if this monitor does not hold it.
	Session uint64
	// Primary is true for the recorded primary, until another server is about to take its clients.
	Primary bool
	// Serving is true if it has clients, and no late statement of a monitor can set it read-only.
	Serving bool
	// Busy is true if an operation may change the server, or has ended after the probe was sent.
	Busy bool
	// OwnStop is true if Lockstep may have stopped its replication.
	OwnStop bool
	// Unrecorded is true if another monitor can change the server without leaving a record. That takes the server's lock.
	Unrecorded bool
}

// Next takes in a probe.
func (w Watch) Next(l Look) Watch {
	s := l.Server
	if w = w.withoutOwnWork(l); !s.Up() || !s.ReplicationKnown {
		return w
	}
	if w.Change == ReceiverStopped && len(s.Replication) == 0 && !s.Maintenance {
		w.Change = ChannelRemoved // even across a restart, as for a cold copy
	}
	boot := BootOf(s)
	switch unbroken := l.Session != 0 && l.Session == w.session && boot == w.boot; {
	case unbroken:
	case !boot.RanAtRecord(w.SeenAt):
		w = w.Lasting()
	case l.Unrecorded:
		w.Baseline = Baseline{}
	}
	w.SeenAt, w.boot, w.session = s.SentAt, boot, l.Session
	if w.Change = w.changeOf(s); !l.Busy && l.Session != 0 {
		w.Baseline = w.renewed(l)
	}
	return w
}

// withoutOwnWork drops what Lockstep's own statements may have outdated, even on a server that does not answer.
func (w Watch) withoutOwnWork(l Look) Watch {
	if l.Busy || w.Primary != l.Primary {
		w.Baseline = Baseline{}
	}
	if l.OwnStop {
		w.Settled = false
	}
	demoted, promoted := w.Change == WritesStopped && !l.Primary, w.Change != WritesStopped && l.Primary
	if demoted || promoted || w.Change == ReceiverStopped && l.OwnStop {
		w.Change = Unchanged
	}
	return w
}

func (w Watch) ofPrimary() bool { return w.Primary || w.Change == WritesStopped }

// StopsWrites reports whether a probe that Next has not taken in yet shows an operator's read_only on the primary.
func (w Watch) StopsWrites(s *topology.Server) bool {
	sameRun := BootOf(s) == w.boot || BootOf(s).RanAtRecord(w.SeenAt)
	return w.ofPrimary() && s.Up() && s.ReadOnly == topology.Yes && sameRun
}

// LeftReplication reports whether a probe that Next has not taken in yet shows that an operator has detached or opened a replica.
func (w Watch) LeftReplication(s *topology.Server) bool {
	w = w.Next(Look{Server: s})
	return w.Change == ChannelRemoved || w.ReadOnly && s.Writable()
}

// Lasting returns what holds even if the server has restarted, or an operation has gone unseen.
func (w Watch) Lasting() Watch {
	if w.Baseline = (Baseline{}); w.Change != ChannelRemoved {
		w.Change = Unchanged
	}
	return w
}

// Interrupted returns the watch of a monitor that has not held the server's lock all the time.
func (w Watch) Interrupted() Watch {
	w.session = 0
	return w
}

// changeOf compares a server that answers with the baseline. An earlier change stands until the server no longer shows it.
func (w Watch) changeOf(s *topology.Server) ManualChange {
	switch {
	case w.ofPrimary():
		if s.ReadOnly == topology.Unknown {
			return w.Change
		}
		if s.ReadOnly == topology.Yes {
			return WritesStopped
		}
	case len(s.Replication) == 0:
		if w.Source != "" || w.Change == ChannelRemoved {
			return ChannelRemoved
		}
	case len(s.Replication) == 1 && stoppedByStatement(&s.Replication[0]):
		if w.Settled || w.Change != Unchanged {
			return ReceiverStopped
		}
	}
	return Unchanged
}

// stoppedByStatement is false after any error, because an IO thread also stops when it has used up its attempts to connect.
func stoppedByStatement(link *topology.Replication) bool {
	return link.IO == "No" && link.IOErrno == 0
}

// renewed adds what a probe shows.
func (b Baseline) renewed(l Look) Baseline {
	channels := l.Server.Replication
	switch {
	case l.Primary && l.Serving:
		b.Primary = true
	case !l.Primary && len(channels) == 1:
		b.Source, b.ReadOnly = channels[0].Address(), b.ReadOnly || l.Server.ReadOnly == topology.Yes
	default:
		return b
	}
	connected := !slices.ContainsFunc(channels, func(link topology.Replication) bool { return link.IO != "Yes" })
	b.Settled = b.Settled || connected && !l.OwnStop
	return b
}

// Repointed reports whether an operator has given a replica another source since an earlier watch.
func (w Watch) Repointed(before Watch) bool {
	return before.Settled && w.Settled && before.Source != "" && w.Source != "" && before.Source != w.Source && w.boot.Same(before.boot)
}

// clockDrift is the inverse of how much the clocks of two servers may differ in speed.
const clockDrift = 1000

// Outdates reports whether a monitor that has only the stored watch could judge the server differently. On MySQL a write lets
// privileged clients in for a moment, so a change is not stored at once if the stored baseline reveals it.
func (w Watch) Outdates(stored Watch, unrecorded bool) bool {
	if w.boot.Known() && !w.boot.RanAtRecord(stored.SeenAt) {
		if stored = stored.Lasting(); !w.boot.RanAtRecord(w.SeenAt - 2*recordError) { // too soon after a start to prove anything
			w = w.Lasting()
		}
	}
	if w.Baseline != stored.Baseline {
		return true
	}
	return w.Change != stored.Change && (unrecorded || !stored.reveals(w))
}

// reveals reports whether a monitor would find the change of a later watch by itself. A restart would hide who removed a channel.
func (w Watch) reveals(later Watch) bool {
	differs := later.Change == WritesStopped && w.Primary || later.Change == ReceiverStopped && w.Settled
	drift := (later.SeenAt - w.SeenAt) / clockDrift
	return w.Change == Unchanged && differs && later.boot.RanAtRecord(w.SeenAt-drift-recordError)
}
