package evidence

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Cause says why there is no bound on what a replica has received.
type Cause uint8

// Causes.
const (
	// Bounded means that there is a bound.
	Bounded Cause = iota
	// Unreachable is a server that does not answer and may have been connected to the primary.
	Unreachable
	// Discarded is a replica that has lost its relay log since the primary last answered.
	Discarded
	// Unproven is a replica that this monitor has not seen catch up since the replica started.
	Unproven
)

// Gap describes what one server may have received beyond what it shows.
type Gap struct {
	Cause Cause
	// UpTo is the bound: the primary's position when the server could receive no more of it.
	UpTo gtid.Position
	// At is when the primary reported UpTo.
	At time.Duration
	// Acknowledges is false if the server was no semi-sync replica of the primary.
	Acknowledges bool
	// Detached is true if the epoch shows that the server cannot have received anything from the primary.
	Detached bool
	// Quiet is true if the epoch shows that no commit relies on the server, whatever it has received.
	Quiet bool
}

// Tick is what a Ledger observes.
type Tick struct {
	Servers []topology.Server
	Graph   topology.Graph
	// Primary is the index of the primary, up or down; negative for none.
	Primary  int
	Intact   Intact
	Partials Partials
	// CountedAt is the time of the primary's probe with which all its semi-sync clients were last found among the
	// replicas that answer; zero if the last count does not show that.
	CountedAt time.Duration
	// OthersMayAct is true unless this is the primary monitor. Attaching are the servers whose channel an operation may have changed.
	OthersMayAct bool
	Attaching    []string
}

// primaryIsAReplica reports whether the presumed primary is read-only and has a channel from another server. A stopped replica can
// pass for the primary while its source is silent, and its position is no bound on what that source has sent.
func (in Tick) primaryIsAReplica() bool {
	return in.Servers[in.Primary].ReadOnly == topology.Yes && len(in.Graph.Sources(in.Primary)) > 0 && len(in.Graph.Ring(in.Primary)) == 0
}

// Ledger tracks what each replica may have received from the primary and does not show, because the replica has
// discarded its relay log or does not answer. Under semi-sync, that can be a confirmed commit which no other replica
// has. The zero value is ready, and assumes the worst until it has proof.
type Ledger struct {
	primary string
	servers map[string]*entry
}

type entry struct {
	// last is the previous answer; EverSeen is false before the first.
	last topology.Server
	// link is its connection to the primary in that answer; nil for none.
	link *topology.Replication
	// replicates and acknowledges are also true while that is not known.
	replicates, acknowledges bool
	// idle is true if it cannot have received anything since that answer.
	idle bool

	// lost is Discarded or Unproven until a probe of the primary from after lostAt has set upTo.
	lost   Cause
	lostAt time.Duration
	upTo   gtid.Position
	upToAt time.Duration
	// reachedEnd stands in for the proof that Unproven lacks, until the primary answers or a record contradicts it.
	reachedEnd bool

	// connectedAt is when it was last seen connected to the primary.
	connectedAt time.Duration
	// stillEmpty is true if its relay log is empty, and it was either watched or found stopped since that happened.
	stillEmpty bool

	// away is nil while it answers.
	away *absence
}

type absence struct {
	// since is when its failure was known, and probe is the primary's probe of that tick.
	since, probe time.Duration
	// refuses is true while the server refuses connections, and refusedAt is when that followed another failure.
	refuses   bool
	refusedAt time.Duration
	// disconnected is true once the primary has answered without this server being connected to it.
	disconnected bool
}

// answers includes a primary that has to be replaced although it can be queried.
func answers(s *topology.Server) bool { return s.Up() || s.Evidence.Reachable() }

// mayCommit includes a primary that keeps its clients while its position cannot be read.
func mayCommit(p *topology.Server) bool { return answers(p) || p.Evidence == topology.Unparsed }

// Observe takes in one tick. Without a primary nothing can be compared, and the next tick covers the interval.
func (l *Ledger) Observe(in Tick) {
	if in.Primary < 0 {
		return
	}
	p := &in.Servers[in.Primary]
	if l.servers == nil {
		l.servers = map[string]*entry{}
	}
	maps.DeleteFunc(l.servers, func(name string, _ *entry) bool { // it has been removed from the cluster
		return !slices.ContainsFunc(in.Servers, func(sv topology.Server) bool { return sv.Name == name })
	})
	for i := range in.Servers {
		sv := &in.Servers[i]
		s, known := l.servers[sv.Name]
		if !known {
			s = &entry{}
			l.servers[sv.Name] = s
		}
		if !known || l.primary != p.Name {
			s.retarget()
		}
		switch {
		case i == in.Primary && in.primaryIsAReplica():
			*s = entry{} // it has to prove itself anew if its source is the primary after all
			continue
		case i == in.Primary:
			*s = entry{last: *sv}
			continue
		case sv.Up() && sv.ReplicationKnown:
			s.answered(in, i)
		default:
			s.doubtChannel(in, i)
			s.missed(in, sv)
		}
		s.settle(in, sv)
	}
	l.primary = p.Name
}

// retarget forgets what concerned another primary. An open gap is bounded anew.
func (s *entry) retarget() {
	next := entry{last: s.last, lost: s.lost, replicates: true, acknowledges: true}
	if s.away == nil && !s.upTo.IsEmpty() {
		next.lost = Discarded
	}
	*s = next
}

// answered takes in an answer of server i.
func (s *entry) answered(in Tick, i int) {
	sv, link := &in.Servers[i], topology.LinkTo(in.Servers, in.Graph, in.Primary, i)
	if cause, at := s.loss(sv, link); cause != Bounded {
		s.lost, s.lostAt = cause, at
	}
	s.excusePartial(in, sv, link)
	// While there is a gap, it also counts whether it acknowledged before.
	s.acknowledges = acknowledgesOver(sv, link) || s.acknowledges && (link != nil || s.last.EverSeen)
	// Beside a running primary, a stopped replica can be started and acknowledge before the next probe.
	disconnected := receivesNothing(sv) || link != nil && link.IO != "Yes"
	s.idle = disconnected && !mayCommit(&in.Servers[in.Primary])
	s.last, s.link, s.replicates, s.away = *sv, link, len(sv.Replication) > 0, nil
}

// loss says whether a server may have lost transactions that no probe has shown, and by when.
func (s *entry) loss(sv *topology.Server, link *topology.Replication) (Cause, time.Duration) {
	if len(sv.Replication) == 0 {
		return Bounded, 0
	}
	channel := cmp.Or(link, &sv.Replication[0])
	started, connectedSince := min(BootOf(sv).StartedBy(), sv.DoneAt), channel.SourceServerID != 0
	// A channel forgets its source's ID in a restart, but also when it gets another source.
	sameSource := s.link != nil && s.link.Host == channel.Host && s.link.Port == channel.Port
	restarted := BootOf(sv).RestartedSince(BootOf(&s.last)) || sameSource && s.link.SourceServerID != 0 && !connectedSince
	switch {
	case s.accountedFor() && (!restarted || !connectedSince):
		return Bounded, 0
	case !s.last.EverSeen && !connectedSince, s.last.EverSeen && restarted:
		return Discarded, started
	case s.emptied(sv, channel, link):
		return Discarded, sv.DoneAt
	case !s.last.EverSeen:
		return Unproven, started
	}
	return Bounded, 0
}

// emptied reports whether a running server has discarded its relay log, as STOP SLAVE; START SLAVE does on MariaDB.
func (s *entry) emptied(sv *topology.Server, channel, link *topology.Replication) bool {
	if s.link == nil || link == nil {
		// A server that has been watched all along has merely been repointed.
		return channel.RelayLogEmpty && (!s.last.EverSeen || s.away != nil)
	}
	// A relay log that was empty in the last answer too can have been filled in between.
	mayHaveHeld := !s.link.RelayLogEmpty || s.away != nil && !s.neverConnected(sv, link) || gtid.Backlog(link.Received, s.link.Received) > 0
	return link.RelayLogEmpty && mayHaveHeld || gtid.Backlog(s.link.Received, progress(sv, link)) > 0
}

// neverConnected reports whether the channel of the last answer has still not reached its source. MariaDB shows the source's ID
// until it restarts or the channel is removed, and a new channel has no position in the source's log.
func (s *entry) neverConnected(sv *topology.Server, link *topology.Replication) bool {
	sameChannel := link.ReadFile != "" && link.ReadFile == s.link.ReadFile && link.ReadPos == s.link.ReadPos
	return sameChannel && link.SourceServerID == 0 && BootOf(sv).RanAt(s.last.SentAt)
}

// accountedFor reports whether all that the server had received before this tick is known.
func (s *entry) accountedFor() bool { return s.idle || s.away != nil && s.away.disconnected }

// doubtChannel counts absent server i as an acknowledger if a monitor may have rejoined it since its last answer.
func (s *entry) doubtChannel(in Tick, i int) {
	sv := &in.Servers[i]
	attachable := !sv.Witness && (in.OthersMayAct || slices.Contains(in.Attaching, sv.Name))
	if attachable && !slices.Contains(in.Graph.Below(in.Primary, false), i) {
		s.replicates, s.acknowledges = true, true
	}
}

// missed takes in a failed probe.
func (s *entry) missed(in Tick, sv *topology.Server) {
	p := &in.Servers[in.Primary]
	ended := sv.Evidence == topology.Refused
	if s.away == nil {
		s.away = &absence{since: sv.DoneAt, probe: p.SentAt, refuses: ended}
		if !sv.EverSeen {
			s.away.since, s.away.probe = 0, 0
		}
	}
	if ended && !s.away.refuses {
		s.away.refusedAt = sv.DoneAt
	}
	s.away.refuses = ended
	if p.Evidence == topology.Unparsed { // it counts no clients, so only a server that stays down keeps its bound
		s.idle, s.away.disconnected = false, s.away.disconnected && ended
	}
	if !answers(p) {
		// Behind a partition the two may meet again.
		s.idle = s.idle && (receivesNothing(&s.last) || ended || p.Evidence == topology.Refused)
		return
	}
	// A primary that has restarted and is still read-only may have less than this server.
	if p.ReadOnly != topology.No || p.SentAt < s.away.since {
		return
	}
	// A server that was only silent at first may have received more until it ended.
	ended = ended && p.SentAt >= s.away.refusedAt
	disconnected := ended || in.CountedAt > s.away.probe
	if disconnected && !s.away.disconnected {
		s.upTo, s.upToAt = sentAtMost(p, sv), p.DoneAt
	}
	s.idle, s.away.disconnected = false, disconnected
}

// settle bounds a loss by the primary's position, and ends a gap that has been filled.
func (s *entry) settle(in Tick, sv *topology.Server) {
	p := &in.Servers[in.Primary]
	if s.lost == Unproven && s.away == nil {
		recorded := in.Intact.Lists(sv)
		if recorded == topology.Yes {
			s.lost = Bounded
		}
		// MariaDB sends heartbeats only at the end of its log. MySQL also sends one for the GTIDs that it skips.
		s.reachedEnd = recorded == topology.Unknown && sv.Flavor == topology.MariaDB && s.link != nil && s.link.Heartbeats > 0
	}
	vouches := answers(p) && !in.primaryIsAReplica()
	if s.lost != Bounded && vouches && p.SentAt >= s.lostAt {
		s.lost, s.upTo, s.upToAt = Bounded, sentAtMost(p, sv), p.DoneAt
	}
	if s.away != nil {
		return
	}
	if vouches {
		s.upTo = s.upTo.Within(logged(p)) // what a crash has cut from its log, no replica can fetch
	}
	if gtid.Backlog(s.upTo, progress(sv, s.link)) == 0 {
		s.upTo = gtid.Position{}
	}
	if s.lost == Bounded && s.upTo.IsEmpty() {
		s.acknowledges = acknowledgesOver(sv, s.link)
	}
}

// receivesNothing includes the channels to other replicas, which pass on what the primary has sent.
func receivesNothing(sv *topology.Server) bool {
	return !slices.ContainsFunc(sv.Replication, func(r topology.Replication) bool { return r.IO != "No" })
}

func acknowledgesOver(sv *topology.Server, link *topology.Replication) bool {
	return link != nil && MayAcknowledge(sv)
}

func progress(sv *topology.Server, link *topology.Replication) gtid.Position {
	if link == nil {
		return sv.CurrentPos
	}
	return gtid.Progress{Received: link.Received, Applied: sv.CurrentPos}.Have()
}

// logged includes the transactions that MySQL has sent and not yet committed.
func logged(p *topology.Server) gtid.State {
	if p.Flavor == topology.MySQL {
		return gtid.StateOfSet(p.BinlogState.Set().Union(p.Committing))
	}
	return p.BinlogState
}

// sentAtMost is all that the primary can have sent to a replica. It leaves out old domains that were never replicated.
func sentAtMost(p, replica *topology.Server) gtid.Position {
	if p.Flavor == topology.MySQL {
		return gtid.PositionOfSet(logged(p).Set())
	}
	return p.BinlogPos.Restrict(append(replica.CurrentPos.Domains(), uint32(p.DomainID))...)
}

// Gaps returns the servers that may have received more from a primary than they show. That includes every server that
// the ledger has not observed beside this primary, and those that are Quiet.
func (l *Ledger) Gaps(servers []topology.Server, primary string, e Epoch) map[string]Gap {
	gaps := map[string]Gap{}
	for i := range servers {
		sv := &servers[i]
		gap := Gap{Cause: Unproven, Acknowledges: true}
		if s := l.servers[sv.Name]; s != nil && primary == l.primary {
			gap = s.gap()
		} else if !answers(sv) {
			gap.Cause = Unreachable
		}
		if e.Primary == primary && slices.Contains(e.Detached, sv.Name) && unconnected(sv) {
			gap.Acknowledges, gap.Detached = false, true
		}
		if e.Primary == primary && slices.Contains(e.Quiet, sv.Name) && (!sv.EverSeen || !MayAcknowledge(sv)) {
			gap.Acknowledges, gap.Quiet = false, true
		}
		if sv.Name != primary && (gap.open() || gap.Quiet) {
			gaps[sv.Name] = gap
		}
	}
	return gaps
}

func (g Gap) open() bool { return g.Cause != Bounded || !g.UpTo.IsEmpty() }

func (s *entry) gap() Gap {
	gap := Gap{Cause: s.lost, UpTo: s.upTo, At: s.upToAt, Acknowledges: s.acknowledges}
	if s.lost == Unproven && s.reachedEnd {
		gap.Cause = Bounded
	}
	if s.away != nil && s.replicates && !s.accountedFor() {
		gap.Cause = Unreachable
	}
	return gap
}

// Intact names the servers that answer and show all that they have ever received. had is what each was seen to receive.
func (l *Ledger) Intact(primary string, had map[string]gtid.Position) (names []string) {
	if primary != l.primary {
		return nil
	}
	for name, s := range l.servers {
		if !s.gap().open() && s.away == nil && s.last.Up() && (name == primary || gtid.Backlog(had[name], progress(&s.last, s.link)) == 0) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
