package sim

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-ha/lockstep/locks"
)

// signals are what the probes of a session leave on the server for other monitors.
type signals struct {
	firstProbe, heartbeat time.Duration
	allClear              bool
	// pledge is the name of the pledge that the session holds; "" for none.
	pledge string
}

// SetAllClear sets what the following probes tell other monitors.
func (m *instance) SetAllClear(servers []string) { m.allClear = servers }

// Pledge sets until when probes hold the pledge.
func (m *instance) Pledge(until time.Duration) { m.pledgeUntil = until }

// pledgeName is the name of the pledge for the monitor's present servers.
func (m *instance) pledgeName() string {
	servers := len(m.conns)
	if m.listed != nil {
		servers = len(m.listed)
	}
	if m.namedFor != servers {
		voters := map[string]int{}
		for i := range servers {
			voters[strconv.Itoa(i)] = 1
		}
		m.names, _ = locks.NewNames("", "", locks.Agreement{Voters: voters, Timing: m.timing}) // the default names are valid
		m.namedFor = servers
	}
	return m.names.Pledge
}

// exchangeSignals models the backend's heartbeat, all-clear and pledge in one probe. pledges was decided when the probe was sent.
func (c *conn) exchangeSignals(ses *session, row *locks.Row, pledges bool) {
	now, t, holder := c.m.c.w.now, c.m.timing, c.s.locks[serverLock]
	ses.signals = signals{firstProbe: cmp.Or(ses.firstProbe, now)}
	if holder == ses {
		ses.heartbeat, ses.allClear = now.Truncate(t.Interval/16), slices.Contains(c.m.allClear, c.s.name)
	}
	if pledges {
		ses.pledge = c.m.pledgeName()
	}
	if row.Peer != locks.PeerAgrees {
		return
	}
	row.Pledged = holder.pledge == c.m.pledgeName()
	row.AllClear = holder.allClear && !row.ServerLock.Holder.Former
	if age := now - holder.heartbeat; now-ses.firstProbe >= t.WaitTimeout && age < t.Interval*5/4 {
		row.Heartbeat, row.Working = true, false
		row.Idle, row.Statement = time.Duration(float64(age)*c.s.rate), uint64(max(holder.heartbeat, 0))
	}
}
