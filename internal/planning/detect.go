package planning

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Detector tells whether the primary has failed, and from which instant on it
// may be replaced. It remembers what earlier ticks have seen; it is pure
// otherwise. The zero value is ready.
type Detector struct {
	primary string
	// downSince is when the first probe that failed was sent.
	downSince time.Duration
	// deadSince is since when the evidence of death has been complete.
	deadSince time.Duration
	sources   map[string]reception
	// lockedAt is the instant of the last look before which another connection may have had
	// the primary lock of the primary, zero for none; locked is set while one has it.
	lockedAt time.Duration
	locked   bool
	// most is, by server, the most that it had received and that the primary had too,
	// as far as that could be asked; it outlives a change of the primary.
	most map[string]gtid.Position
	// mostAt is when each server was asked what went into most.
	mostAt  map[string]time.Duration
	past    past
	logging Logging
	rates   ApplyRates
}

// reception is what a replica had received when it was last seen to receive.
type reception struct {
	received   gtid.Position
	heartbeats uint64
	at         time.Duration // instant of the last change; zero for none yet
}

// Sight is what Detector looks at.
type Sight struct {
	Cluster
	Timing locks.Timing
	Mode   election.Mode
	// MajoritySince is when this monitor gained the majority.
	MajoritySince time.Duration
	Policy        operation.Policy
	// Locked is true where another connection has the primary lock of the primary: a former
	// one of this monitor, say, which the server has not ended yet.
	Locked bool
	// Patient is true where a silent primary is replaced no sooner than W + N after the last
	// byte: monitors of another program may follow the primary lock until they see that it is
	// gone, or a fence command may still turn the primary off.
	Patient bool
	// Leader matters only to the expected outage of a Forecast.
	Leader Leader
}

// Verdict is what Detector found.
type Verdict struct {
	// Failed is true where the primary does not take writes and that counts
	// towards a failover.
	Failed bool
	// Dead is true where there is conclusive evidence that its process has ended.
	Dead bool
	// Alive is true where only this monitor does not reach it: replicas receive from it.
	Alive bool
	// HeardAt is the last probe that showed a replica to have received something from it.
	HeardAt time.Duration
	// At is the instant from which on it may be replaced; zero where it may not.
	At time.Duration
	// Since is the instant at which the first probe that failed was sent, zero where it
	// has not failed.
	Since time.Duration
	// Almost is true shortly after a primary went away whose replicas may not have
	// noticed yet: it is worth looking again at once.
	Almost bool
	// Revocable is true if it may be replaced now, before At, by a Request with Revoke. RevokeAt is from
	// when on that will be so if the silence lasts; zero for never.
	Revocable bool
	RevokeAt  time.Duration
	// Reason says so in words, with what is waited for.
	Reason string
}

// Due reports whether the primary may be replaced now.
func (v Verdict) Due(now time.Duration) bool { return v.Failed && v.At != 0 && now >= v.At }

// Look takes in one observation. The primary is known dead when all of these
// hold: it closed the established connection of the monitor, it refuses new ones,
// and no replica that answers is connected to it. Then it may be replaced after
// DeadPrimaryDelay. In majority_of_all that holds only where forged evidence
// could not lose an acknowledged write: with semi-sync that never falls back and
// every replica reached and disconnected, since any one of them could acknowledge.
//
// A primary that is not known dead may be replaced when nobody follows its publication
// any more: [locks.Timing.SilentAfter] the last instant at which this monitor may have
// sent something on its lock connection, and [locks.Timing.TakeoverAfter] it gained the majority, since who
// had it before may have sent something until it noticed. Where Patient is set, and on
// MySQL, both take W + N. Never before Failcount intervals.
func (d *Detector) Look(s Sight) Verdict {
	if s.Primary < 0 {
		*d = Detector{most: d.most, mostAt: d.mostAt, past: d.past}
		// A monitor that cannot reach the primary, and may have to replace it, sees its replicas.
		if s.Primary = s.Index(topology.ChoosePrimary(s.Servers, s.Graph, "").Name); s.Primary >= 0 {
			d.follow(s)
			d.sources = nil
		}
		return Verdict{Reason: "no server is the primary"}
	}
	p := &s.Servers[s.Primary]
	if d.primary != p.Name {
		*d = Detector{primary: p.Name, most: d.most, past: d.past}
	}
	d.follow(s)
	if s.Locked || d.locked {
		d.lockedAt = s.Now
	}
	d.locked = s.Locked
	switch {
	case p.Up():
		if !p.SemiSync.Waits() || p.SemiSync.FellBack || s.fullyReplicated(s.Primary) { // else a commit may wait that nobody was told of
			d.past.note(p, s.Policy.MaxLoss)
		}
		d.downSince, d.deadSince = 0, 0
		return Verdict{HeardAt: d.heardAt(s), Reason: p.Name + " answers"}
	case !d.countsAsFailure(s):
		d.downSince, d.deadSince = 0, 0
		return Verdict{Reason: fmt.Sprintf("%s: %s; that does not count as a failure of the server", p.Name, p.Why())}
	case p.Maintenance:
		return Verdict{Reason: p.Name + " is in maintenance: it is not replaced"}
	}
	if d.downSince == 0 {
		d.downSince = max(p.SentAt, 1)
	}
	why := s.notDead()
	if why != "" {
		d.deadSince = 0
	} else if d.deadSince == 0 {
		d.deadSince = s.Now
	}
	if why == "" {
		return Verdict{Failed: true, Dead: true, Since: d.downSince, At: d.deadSince + s.Policy.DeadPrimaryDelay,
			Reason: fmt.Sprintf("%s is dead: it closed the connection, refuses new ones, and its replicas have lost it", p.Name)}
	}
	return d.unconfirmed(s, why)
}

// countsAsFailure reports whether the evidence against a primary that is not up counts towards a failover.
func (d *Detector) countsAsFailure(s Sight) bool {
	e, failing := s.Servers[s.Primary].Evidence, d.downSince != 0
	if e == topology.NameResolution {
		// Container platforms withdraw the name of a server that has stopped. Only the replicas can tell that from a fault
		// of the name service. An attempt to fail over may have stopped their IO threads.
		io := s.ioStates()
		return len(io) > 0 && !slices.Contains(io, "Yes") && (failing || slices.Contains(io, "Connecting"))
	}
	return e.Down() || (failing && e == topology.ShuttingDown)
}

// ioStates lists the state of the IO thread of each replica of the primary that answers.
func (s Sight) ioStates() (states []string) {
	for _, i := range s.Graph.Replicas(s.Primary, false) {
		if s.Servers[i].Up() {
			states = append(states, s.linkFrom(i, s.Primary).IO)
		}
	}
	return states
}

// unconfirmed is the verdict on a primary that has failed and, for a reason, is not known to be dead.
func (d *Detector) unconfirmed(s Sight, why string) Verdict {
	p := &s.Servers[s.Primary]
	revokeAt, revocable, note := d.revocation(s)
	v := Verdict{Failed: true, Since: d.downSince, RevokeAt: revokeAt, Revocable: revocable, HeardAt: d.heardAt(s),
		Almost: p.Evidence == topology.Refused && p.PeerClosed && s.Now-d.downSince < time.Second}
	alive := d.receiving(s)
	switch heard := alive != "" && !p.Evidence.Reachable(); {
	case heard && revocable: // the delay can be shorter than the time for which a reception counts
		v.Reason = fmt.Sprintf("%s does not answer (%s), and no replica has heard from it for %v (silent_primary_delay)",
			p.Name, p.Evidence, s.Policy.SilentPrimaryDelay)
	case heard:
		v.Alive, v.Reason = true, fmt.Sprintf("%s does not answer this monitor (%s), but it is alive: %s%s", p.Name, p.Evidence, alive, note)
	default:
		v.At = d.locksExpireAt(s)
		state := fmt.Sprintf("does not answer (%s) and is not confirmed dead: %s", p.Evidence, why)
		if p.Evidence.Reachable() {
			state = "answers, but cannot remain the primary: " + p.Why()
		}
		v.Reason = fmt.Sprintf("%s %s; its locks and all leases expire in %v%s", p.Name, state, max(v.At-s.Now, 0).Round(100*time.Millisecond), note)
	}
	return v
}

// locksExpireAt is from when on nobody follows the publication of a primary that is not known to be dead.
func (d *Detector) locksExpireAt(s Sight) time.Duration {
	p, at := &s.Servers[s.Primary], d.downSince+s.Timing.FailoverAfter()
	switch {
	case p.Evidence.Reachable():
		// This monitor releases its own locks in the first tick; those of others have to expire.
		at = max(at, d.downSince+s.Timing.Interval+s.Timing.Notice)
		if d.lockedAt != 0 {
			at = max(at, d.lockedAt+s.Timing.Notice)
		}
	case s.Mode != election.None:
		at = max(at, p.LockSentAt+s.silentAfter(), s.MajoritySince+s.Timing.TakeoverAfter())
	}
	return at
}

func (s Sight) silentAfter() time.Duration {
	if s.Patient || !s.Servers[s.Primary].Flavor.CountsSilence() {
		return s.Timing.StaleAfter()
	}
	return s.Timing.SilentAfter()
}

// notDead says what is missing for conclusive evidence, "" for nothing.
func (s Sight) notDead() string {
	p := s.Servers[s.Primary]
	switch {
	case p.Evidence != topology.Refused:
		return "new connections are not refused"
	case !p.PeerClosed:
		return "it did not close a connection of this monitor"
	}
	var connected []string
	for _, i := range s.Graph.Replicas(s.Primary, false) {
		if r := &s.Servers[i]; r.Up() && s.linkFrom(i, s.Primary).IO == "Yes" {
			connected = append(connected, r.Name)
		}
	}
	if len(connected) > 0 {
		return strings.Join(connected, ", ") + " still connected to it"
	}
	return s.forgeable()
}

// forgeable says why closed and refused connections do not count as proof of death, "" if they do.
func (s Sight) forgeable() string {
	if s.Mode != election.MajorityOfAll || s.Policy.TrustEvidence {
		return ""
	}
	if weak := s.Servers[s.Primary].SemiSync.Weakness(); weak != "" {
		return "a firewall could fake these signs, and an acknowledged write could be lost: " + weak
	}
	var away []string
	for i := range s.Servers {
		r := &s.Servers[i]
		unknown := !r.EverSeen || !r.ReplicationKnown // it may replicate from the primary
		unreachable := !r.Up() && s.linkFrom(i, s.Primary) != nil
		if i != s.Primary && r.SameAs == "" && (unknown || unreachable) {
			away = append(away, r.Name)
		}
	}
	if len(away) > 0 {
		return "a firewall could fake these signs, and " + strings.Join(away, ", ") + ", which cannot be queried, acknowledge writes"
	}
	return ""
}

// follow notes what each replica receives.
func (d *Detector) follow(s Sight) {
	d.logging, d.rates = d.logging.after(s.Servers), d.rates.after(s.Servers)
	if d.sources == nil {
		d.sources = map[string]reception{}
	}
	if d.mostAt == nil {
		d.mostAt = map[string]time.Duration{}
	}
	if d.most == nil {
		d.most = map[string]gtid.Position{}
	}
	p, below := &s.Servers[s.Primary], s.Graph.Below(s.Primary, false)
	for i := range s.Servers {
		r := &s.Servers[i]
		var received gtid.Position
		if link := s.linkFrom(i, s.Primary); link != nil {
			was, known := d.sources[r.Name]
			rec := reception{received: link.Received, heartbeats: link.Heartbeats, at: was.at}
			if known && r.Up() && (link.Heartbeats > was.heartbeats || !link.Received.Equal(was.received)) {
				rec.at = cmp.Or(r.ReceivedAt, r.SentAt)
			}
			d.sources[r.Name] = rec
		} else {
			delete(d.sources, r.Name)
		}
		for _, source := range s.Graph.Sources(i) {
			if r.Up() && (source == s.Primary || slices.Contains(below, source)) {
				received = s.linkFrom(i, source).Received
			}
		}
		had, at := d.most[r.Name], d.mostAt[r.Name]
		// An answer of the primary from before that says nothing. One that was started again and has
		// lost something does not get it back.
		if (p.Up() || p.Evidence == topology.Outdated) && p.SentAt > at {
			had = had.Within(p.BinlogState)
		}
		if !received.IsEmpty() {
			at = r.SentAt
		}
		if had = (gtid.Progress{Received: received, Applied: had}).Have(); had.IsEmpty() {
			delete(d.most, r.Name)
			delete(d.mostAt, r.Name)
		} else {
			d.most[r.Name], d.mostAt[r.Name] = had, at
		}
	}
}

// Had is, by server, the most that it was seen to have received of the history that
// the primary had when it answered last. The next Look changes it.
func (d *Detector) Had() map[string]gtid.Position { return d.most }

// heardAt is the last probe that showed a replica to have received something from the primary.
func (d *Detector) heardAt(s Sight) (at time.Duration) {
	for _, i := range s.Graph.Replicas(s.Primary, false) {
		at = max(at, d.sources[s.Servers[i].Name].at)
	}
	return at
}

// ApplyRates is the value for Cluster.ApplyRates.
func (d *Detector) ApplyRates() ApplyRates { return d.rates }

// receiving names a replica that has received something from the primary within
// the notice time, and since the primary stopped answering.
func (d *Detector) receiving(s Sight) string {
	for _, i := range s.Graph.Replicas(s.Primary, false) {
		r := s.Servers[i]
		link := s.linkFrom(i, s.Primary)
		rec := d.sources[r.Name]
		if r.Up() && link != nil && link.IO == "Yes" && rec.at > d.downSince && s.Now-rec.at < s.Timing.Notice {
			return fmt.Sprintf("%s has received events or heartbeats from it %v ago", r.Name, (s.Now - rec.at).Round(100*time.Millisecond))
		}
	}
	return ""
}
