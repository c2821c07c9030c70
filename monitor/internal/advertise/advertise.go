package advertise

import (
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/follower"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// RetryDelay is how soon to look again while the primary lock is changing hands.
const RetryDelay = 20 * time.Millisecond

// Input is what one tick knows before the decision. Snapshot.Primary is not used.
type Input struct {
	*snapshot.Snapshot
	// Probed are the rows from before the election. Those of the snapshot can be from newer sessions.
	Probed []locks.Row
	// Recorded is the primary in the state table, or "". RecordedAt is when this monitor learned of it.
	Recorded   string
	RecordedAt time.Duration
	// Replaced are the former primaries, and Successor is the server that an unfinished operation promotes.
	Replaced  map[string]bool
	Successor string
	// ReplacesFailed is set if that operation is a failover from the recorded primary.
	ReplacesFailed bool
	// FailedOver are the servers that a failover has replaced and that have not rejoined.
	FailedOver []string
	// Predecessor is the primary that this operation has replaced; "" until its promotion is recorded.
	Predecessor string
	// Alone names the server that may confirm commits without an acknowledgement.
	Alone evidence.Alone
	// StoppedByHand is the primary if an operator has set it read-only, and the policy respects that.
	StoppedByHand string
	// Unread is true if the table has not been read since the majority was gained.
	Unread  bool
	Handoff Handoff
	// TrustEvidence is operation.Policy.TrustEvidence.
	TrustEvidence bool
	// Moving is true while an operation moves the primary, and Promoting while the outcome of its promotion is unknown.
	Moving, Promoting bool
	// Standby is true for a cluster that only replicates from elsewhere.
	Standby bool
	// Passive is true for a monitor that takes no locks.
	Passive bool

	evidence map[string]follower.Evidence
	previous []topology.Server
	// withdrawn is the primary that this monitor has named last, once that server is unpublished.
	withdrawn follower.Withdrawal
}

// probed is the row that came with the probe of server i.
func (s Input) probed(i int) *locks.Row {
	if i < len(s.Probed) {
		return &s.Probed[i]
	}
	return &s.Rows[i]
}

func (s Input) probeSession(i int) uint64 { return s.probed(i).Session }

// Offer is what the view will say about the primary, provided that the lock actions succeed.
type Offer struct {
	Name     string // "" for none
	Deadline time.Duration
	Reason   string
	// ReadLease can end before the deadline.
	ReadLease follower.ReadLease
	// Publish is the server whose primary lock has to be taken, after it was released on those in Unpublish.
	Publish   string
	Unpublish []string
	// Again asks for an early tick; zero for none.
	Again time.Duration
	// unverified is restored if the offer fails.
	unverified bool
}

// memory is what the decision remembers between ticks. See snapshot.Primary for the first four fields.
type memory struct {
	current, advertised string
	led, unverified     bool
	// advertisedAt is when current was last advertised or promoted; until is when that view expires.
	advertisedAt, until time.Duration
	// promoted is the server that this monitor has promoted under its present majority.
	promoted string
	// provisional is true if current was advertised before the state table had been read under this majority.
	provisional bool
	// superseded is true if another monitor may have replaced the server that was advertised last.
	superseded bool
	// barredUntil is when all views have expired that name a previous primary which may still take writes, or all read leases on it.
	barredUntil time.Duration
	// rivalled is true if another server was already writable and detached when current last answered.
	rivalled bool

	// followed is true if another monitor published the advertised server, through the connection publisher.
	followed  bool
	publisher uint64
	// unpublishedAt is when that publication disappeared; zero if it has not.
	unpublishedAt time.Duration
	// contestedAt is when a possible successor of the followed server appeared; zero if none has.
	contestedAt time.Duration

	// boot, answered and session describe the last answer of current. unobserved is true if it may have
	// restarted since, between two probes.
	boot       evidence.Boot
	answered   time.Duration
	session    uint64
	unobserved bool
}

// Publisher makes the decision in each tick. The zero value knows nothing.
type Publisher struct {
	memory  memory
	tracker follower.Tracker
	reads   readLeases
	// previous is Snapshot.Previous, except that it is dropped with the Publisher after a freeze.
	previous []topology.Server
}

// Primary returns what is known about the primary.
func (p *Publisher) Primary() snapshot.Primary {
	m := &p.memory
	return snapshot.Primary{Current: m.current, Advertised: m.advertised, Led: m.led, Unverified: m.unverified, BarredUntil: m.barredUntil}
}

// Decide returns the offer of a tick. The caller carries out its lock actions and then calls Confirm.
func (p *Publisher) Decide(in Input) (o Offer) {
	p.tracker.Passive = in.Passive
	in.evidence = p.tracker.Observe(in.Servers, in.Rows, in.Now, in.Timing)
	in.previous = p.previous
	p.previous = in.Servers
	p.reads.observe(in)
	in.withdrawn = p.reads.leases.Withdrawn(&p.reads.sight)
	o, p.memory = decide(in, p.memory)
	return p.reads.attach(in, o)
}

// Confirm takes in what is left of the offer, and the locks, after the lock actions.
func (p *Publisher) Confirm(o Offer, s *snapshot.Snapshot) {
	m := &p.memory
	if o.Name == "" {
		m.advertised = ""
		m.unverified = m.unverified || o.unverified
	}
	if i := s.Index(o.Publish); i >= 0 && s.Rows[i].PrimaryLock.State != locks.Self {
		m.unobserved = true
	}
}

// Promoted makes a server the current primary. The operation has made sure that its predecessor confirms no write. overtaking
// is true if views may still name that server, so that the publication has to wait for their read leases.
func (p *Publisher) Promoted(server string, at time.Duration, overtaking bool) {
	var barredUntil time.Duration
	if overtaking {
		barredUntil = p.reads.end(p.memory.current, at)
	}
	if p.memory.promoted != "" && p.memory.barredUntil > at { // the leases on an earlier primary may not have ended either
		barredUntil = max(barredUntil, p.memory.barredUntil)
	}
	p.memory = memory{current: server, promoted: server, advertisedAt: at, led: true, barredUntil: barredUntil}
}

// AwaitWithdrawn delays the publication of a promoted server until the read leases on its unpublished predecessor have ended.
func (p *Publisher) AwaitWithdrawn() {
	if w := p.reads.leases.Withdrawn(&p.reads.sight); w.Server != p.memory.promoted {
		p.memory.barredUntil = max(p.memory.barredUntil, w.Until)
	}
}

// Resize is called when the servers have changed. previous are the last probes, in the new order.
func (p *Publisher) Resize(previous []topology.Server, kept func(server string) bool) {
	if p.memory.current != "" && !kept(p.memory.current) {
		*p = Publisher{}
	}
	if p.previous != nil {
		p.previous = previous
	}
}

// HandOver gives this monitor's own publication the grace period of a followed one.
func (p *Publisher) HandOver() { p.memory.followed, p.memory.publisher = true, 0 }

func decide(s Input, m memory) (o Offer, next memory) {
	if s.Now-m.advertisedAt >= s.Timing.Lease || (m.until != 0 && s.Now >= m.until) {
		m.advertised = "" // that view has expired
	}
	if s.Election.Role == election.Secondary {
		o = m.follow(s)
	} else {
		o = m.lead(s)
	}
	m.advertised = o.Name
	if o.Name != "" {
		m.advertisedAt, m.until = s.Now, o.Deadline
		m.superseded = false
	}
	return o, m
}

// ownPrimaryLocks lists the servers whose primary lock this monitor holds, except one.
func ownPrimaryLocks(s Input, except string) (names []string) {
	for i := range s.Rows {
		if name := s.Servers[i].Name; s.Rows[i].PrimaryLock.State == locks.Self && name != except {
			names = append(names, name)
		}
	}
	return names
}
