package monitor

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/presence"
	handshake "github.com/lockstep-ha/lockstep/monitor/internal/handover"
)

// announcer is a Fleet through which monitors find one another.
type announcer interface {
	Announce(presence.Announcement)
	Rosters() []presence.Roster
}

// announce sets what the next probes say about this monitor. A passive one takes no locks: it only reads.
func (m *Monitor) announce(fleet Fleet) {
	f, able := fleet.(announcer)
	if !able || m.d.cfg.Quorum == election.None {
		return
	}
	var a presence.Announcement
	if !m.d.cfg.Passive {
		a = m.d.cfg.announcement(m.instance)
		a.Flags |= m.handover.Flags()
	}
	f.Announce(a)
}

func rostersOf(fleet Fleet) []presence.Roster {
	if f, able := fleet.(announcer); able {
		return f.Rosters()
	}
	return nil
}

// discovering reports whether the next probe of a server will read a new monitor.
func discovering(rosters []presence.Roster) bool {
	return slices.ContainsFunc(rosters, func(r presence.Roster) bool { return r.Incomplete })
}

// handOver takes this monitor's part in moving the majority to a monitor with auto_failover.
func (m *Monitor) handOver(ctx context.Context, fleet Fleet, s scene, began time.Duration) (again time.Duration) {
	m.mu.Lock()
	refuses := s.now < m.refuseUntil
	m.mu.Unlock()
	d := m.handover.Step(handshake.Input{
		Now: s.now, Timing: s.timing, Servers: s.servers, Rows: s.rows, Rosters: m.rosters, Election: s.d,
		Primary: indexOf(s.servers, m.mem.chosen), Advertised: m.mem.offered != "", AutoFailover: m.d.cfg.Policy.AutoFailover,
		Busy: refuses || m.d.cfg.Passive || len(m.running()) > 0,
	})
	if !d.Release {
		for i, r := range m.rosters {
			if r.Incomplete && s.rows[i].SentAt >= began { // do not spin on a server that hangs
				return minGap
			}
		}
		return d.Again
	}
	m.log.Warn().Str("event", "handed_over").Str("to", d.Successor).
		Msg("auto_failover is off here: the locks are released for a monitor that has it on")
	// The role ends before the locks do. The primary stays advertised for as long as any follower's would.
	v := *m.view.Load()
	v.lease, v.deadline = 0, min(v.deadline, m.clock.Now()+min(handover, s.timing.Interval/4))
	v.dropMajority("handing over to " + d.Successor)
	m.publish(&v)
	m.state = election.State{}
	m.mem.followed, m.mem.publisher = true, 0
	fleet.Do(ctx, releases(s.servers))
	return minGap
}
