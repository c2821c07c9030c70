package forward

import (
	"errors"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Commits is what a primary says about its commits.
type Commits struct {
	// Lossless is true if the settings make every commit wait for a replica's acknowledgement, however long that takes.
	// FellBack is true if the server has stopped waiting, whatever they say.
	Lossless, FellBack bool
	// Alone is true if MySQL has too few semi-sync replicas. A shutdown would confirm a commit without any delay.
	Alone bool
	// Acknowledged, Unacknowledged and Waiting are Rpl_semi_sync_master_yes_tx, _no_tx and _wait_sessions.
	// A restart, FLUSH STATUS and RESET MASTER reset the first two.
	Acknowledged, Unacknowledged, Waiting uint64
	Uptime                                uint64
	// CountsKills is false if the server may count a killed wait as acknowledged, as older releases do.
	CountsKills bool
	// Logged is gtid_binlog_pos, or gtid_executed and gtid_owned, read after the counters.
	Logged gtid.Position
}

// reading is the answer to a query that was sent at a known time.
type reading struct {
	Commits
	at time.Time
	// kills counts the readings so far that have shown new unacknowledged commits.
	kills int
}

// replication is what the monitor's last view says about a primary and its replicas.
type replication struct {
	semiSync bool
	probe    reading
	received []gtid.Position
	// alone stands in for Commits.Alone.
	alone bool
}

// replicationOf reads a view that was taken at now or just after. What a silent primary does not say stays as before.
func replicationOf(v monitor.View, primary monitor.ServerView, now time.Time, before *replication) *replication {
	r := &replication{semiSync: before != nil && before.semiSync, alone: before != nil && before.alone}
	if primary.SemiSync != nil {
		r.semiSync = primary.SemiSync.Primary
		r.alone = primary.Flavor == topology.MySQL.String() && acknowledgers(v, primary.Name) < primary.SemiSync.Acknowledgements
	}
	if logged, err := parsePosition(primary.BinlogPos); err == nil && primary.ProbeAgeMS >= 0 {
		r.probe = reading{Commits: Commits{Logged: logged}, at: now.Add(-millis(primary.ProbeAgeMS + 1))}
	}
	for _, s := range v.Servers {
		if s.SemiSync != nil && !s.SemiSync.Replica && !s.SemiSync.Acknowledges { // as evidence.MayAcknowledge
			continue // a failover may give up what only an asynchronous replica has
		}
		executed, _ := gtid.ParseSet(s.BinlogPos) // MySQL lists as received only what came since the relay log was reset
		for _, channel := range s.Replication {
			if received, err := parsePosition(channel.Received); err == nil && channel.SourceID == primary.ServerID {
				r.received = append(r.received, gtid.Progress{Received: received, Applied: gtid.PositionOfSet(executed)}.Have())
			}
		}
	}
	return r
}

func acknowledgers(v monitor.View, primary string) (n int) {
	for _, s := range v.Servers {
		if s.Source == primary && s.SemiSync != nil && s.SemiSync.Acknowledges {
			n++
		}
	}
	return n
}

// parsePosition accepts both flavors.
func parsePosition(text string) (gtid.Position, error) {
	if set, err := gtid.ParseSet(text); err == nil {
		return gtid.PositionOfSet(set), nil
	}
	return gtid.ParsePosition(text)
}

func (r *replication) has(logged gtid.Position) bool {
	return slices.ContainsFunc(r.received, func(p gtid.Position) bool { return gtid.Backlog(logged, p) == 0 })
}

// ledger works out up to when every commit that the primary has confirmed is on a replica. It does no I/O.
type ledger struct {
	// Replies that arrived before safeUntil may be passed on, unless they arrived before voidUntil.
	safeUntil, voidUntil time.Time
	// stalled is true while commits wait or are killed, and none is acknowledged.
	stalled bool
	// stopping is true from the first sign of a shutdown until the server answers again. No reply can be checked meanwhile.
	stopping bool

	// distrust is true from a stall until a replica has received what was logged, if the server does not count kills.
	// Acknowledgements are taken for kills meanwhile. misread is how many have been.
	distrust bool
	misread  uint64

	path path
	last reading
	// doubt is the oldest reading with unacknowledged commits that no replica is known to have.
	doubt *reading
	// troubleSince is the first reading since the last acknowledgement that showed a waiting or killed commit.
	troubleSince time.Time
	// refused is true while the server rejects the query. The monitor's probes then take its place, one at a time.
	refused bool
	probe   *reading
	// refusedAt is when the last rejected query was sent.
	refusedAt time.Time
}

// record takes in the answer to a query that was sent at one time and answered at another.
func (l *ledger) record(c Commits, sent, answered time.Time) {
	before := l.last
	restarted := c.Uptime < before.Uptime
	if restarted { // recovery may have removed what the held replies confirm
		*l, before = ledger{voidUntil: answered}, reading{}
	}
	l.path.measure(answered.Sub(sent))
	// A shutdown or a lack of memory causes a fallback that nobody has asked for. Its commits are counted like killed ones.
	c.Lossless = c.Lossless && (!c.FellBack || before.Lossless)
	c = l.recount(c, before.Commits)
	reset := c.Acknowledged < before.Acknowledged || c.Unacknowledged < before.Unacknowledged
	killed := reset || c.Unacknowledged != before.Unacknowledged
	l.last, l.refused, l.stopping, l.probe = reading{c, sent, before.kills}, false, false, nil
	if killed {
		l.last.kills++
	}
	switch {
	case !c.Lossless:
		if before.Lossless && (killed || l.doubt != nil) {
			l.voidUntil = answered
		}
		l.doubt = nil
	case reset, killed && l.doubt == nil:
		l.doubt = new(l.last)
	}

	trouble := c.Lossless && (c.Waiting > 0 || (killed && before.Lossless))
	if c.Acknowledged != before.Acknowledged || (!trouble && l.doubt == nil) {
		l.troubleSince, l.stalled = time.Time{}, false
	}
	switch {
	case trouble && l.troubleSince.IsZero():
		l.troubleSince = sent
	case trouble && sent.Sub(l.troubleSince) >= l.path.stall():
		l.stalled, l.distrust = true, l.distrust || !c.CountsKills && c.Waiting > 0
	}
}

// recount moves the acknowledgements that may have been kills to the other counter.
func (l *ledger) recount(c, before Commits) Commits {
	switch counted := before.Acknowledged + l.misread; {
	case c.Acknowledged < counted: // the counters were reset
		l.misread = 0
	case l.distrust:
		l.misread += c.Acknowledged - counted
	}
	c.Acknowledged, c.Unacknowledged = c.Acknowledged-l.misread, c.Unacknowledged+l.misread
	return c
}

// fail takes in a query without an answer.
func (l *ledger) fail(err error, sent, now time.Time) {
	refused := errors.Is(err, ErrRefused)
	if l.stopping = errors.Is(err, ErrStopping) || l.stopping && !refused; l.stopping {
		l.voidUntil = now
	}
	if refused && !l.refused { // the probes would not show a restart before this
		l.voidUntil, l.stalled = now, false
	}
	if l.refused = refused; refused {
		l.refusedAt = sent
	} else {
		l.probe = nil
	}
}

// settle advances safeUntil. Commits wait in the order of the binary log, so an acknowledgement also covers
// every commit that was killed before it.
func (l *ledger) settle(r *replication) {
	for l.doubt != nil && (l.last.Acknowledged > l.doubt.Acknowledged || r.has(l.doubt.Logged)) {
		l.advance(l.doubt.at)
		l.distrust = false
		if l.doubt.kills == l.last.kills {
			l.doubt = nil
		} else {
			l.doubt = new(l.last)
		}
	}
	if l.doubt == nil {
		l.advance(l.last.at)
	}
	if l.refused && l.probe == nil {
		l.probe = new(r.probe)
	}
	if l.probe != nil && r.has(l.probe.Logged) {
		l.advance(l.probe.at)
		l.probe = nil
	}
}

func (l *ledger) advance(to time.Time) {
	if to.After(l.safeUntil) {
		l.safeUntil = to
	}
}
