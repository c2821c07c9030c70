package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// keptStop is a person's stop of an SQL thread, which no monitor may undo: O1.
type keptStop struct {
	at    time.Duration
	boots int
	// binding is set once the monitors have seen the stop, and cannot take it for one of their own.
	binding bool
}

// keepStopped begins to watch an SQL thread that a person is about to stop.
func (l *source) keepStopped() {
	s, c := l.s, l.s.c
	if !l.sql || !c.opt.State {
		return
	}
	stop := &keptStop{at: c.w.now, boots: s.boots}
	l.kept = stop
	var watch func()
	watch = func() {
		switch {
		case l.kept != stop:
		case l.mayBeStarted(stop):
			l.kept = nil
		default:
			stop.binding = stop.binding || l.seenStopped()
			c.w.after(100*time.Millisecond, watch)
		}
	}
	watch()
}

// seenStopped is false for a channel that has not connected yet, which looks like one of a restarted server.
func (l *source) seenStopped() bool {
	s, c := l.s, l.s.c
	if l.sql || l.sourceID == 0 || c.leader() == nil || c.rowHas(statetable.StopsName, `"`+s.name+`"`) ||
		c.rowHas(statetable.IntentName, `"server":"`+s.name+`"`) {
		return false
	}
	v := c.leader().View()
	return v.Operations.Running == nil && slices.ContainsFunc(v.Servers, func(sv monitor.ServerView) bool {
		return sv.Name == s.name && len(sv.Replication) == 1 && sv.Replication[0].SQL == "No"
	})
}

// mayBeStarted reports a restart, an error, a person's command, or a promotion that needs the server's relay log.
func (l *source) mayBeStarted(stop *keptStop) bool {
	s, c := l.s, l.s.c
	const commandTakes = 10 * time.Second
	commanded := slices.ContainsFunc(c.told, func(t *told) bool {
		return t.at+commandTakes >= stop.at && t.command == string(monitor.ActRejoin)+" "+s.name
	})
	promotes := slices.ContainsFunc(c.monitors, func(m *instance) bool {
		if m == nil || m.gone {
			return false
		}
		running := m.View().Operations.Running
		return running != nil && running.Kind != operation.Rejoin && running.To == s.name
	})
	return s.boots != stop.boots || l.failed != 0 || !slices.Contains(s.links, l) || commanded || promotes ||
		c.rowHas(statetable.IntentName, `"to":"`+s.name+`"`) || c.rowHas(statetable.IntentName, "catches up from "+s.name) ||
		c.rowHas(statetable.IntentName, s.name+" is promoted unless")
}

func (c *cluster) rowHas(name, text string) bool {
	return slices.ContainsFunc(c.servers, func(s *server) bool { return strings.Contains(s.state[name].value, text) })
}

// checkStart is called before a session starts the SQL thread. It judges when the monitor shows its next view, because
// a backup's lock can keep the intent of a failover out of the state table.
func (l *source) checkStart(ses *session) {
	stop, m, w := l.kept, ses.of, l.s.c.w
	if l.kept = nil; m == nil || stop == nil || !stop.binding || l.sql {
		return
	}
	tick := m.View().Tick
	var judge func()
	judge = func() {
		switch {
		case m.gone, l.mayBeStarted(stop):
		case m.View().Tick <= tick:
			w.after(10*time.Millisecond, judge)
		default:
			w.fail("O1", "%s has started the SQL thread of %s, which a person had stopped", m.name, l.s.name)
		}
	}
	judge()
}
