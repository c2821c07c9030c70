package sim

import "time"

// port is what the write port of a monitor has taken from its newest view.
type port struct {
	// server is the primary, or nil. boots is the run that the monitor has probed.
	server *server
	boots  int
	// until is when requests begin to wait. limited is set if a read lease ends that before the view expires.
	until   time.Duration
	limited bool
	// drained is set while a switchover keeps requests from the server.
	drained bool
	// viewEnd and tick identify the view, because a copy is expensive.
	viewEnd, tick time.Duration
}

// followView updates the port, and reports whether the view is new.
func (m *instance) followView() bool {
	p, valid, ok := m.Primary()
	if !ok {
		m.port = port{}
		return false
	}
	s, end := m.c.byName(p.Name), m.Now()+valid
	if end == m.port.viewEnd && m.ticked == m.port.tick {
		return false
	}
	v, boots := m.View(), s.boots
	if s == m.port.server && m.local(s.started) > m.conns[s.index].server.SeenAt {
		boots = m.port.boots
	}
	m.port = port{server: s, boots: boots, until: m.c.w.now + m.real(v.Service().PassFor), limited: v.ReadLeaseMS != nil,
		drained: v.Drain.Holds(s.name), viewEnd: end, tick: m.ticked}
	return true
}

// portTarget is the server to which the write port would pass a request now; nil for none. The real port asks a server whether
// it has restarted since the probe.
func (m *instance) portTarget() *server {
	if p := m.port; p.server != nil && m.c.w.now < p.until && !p.drained && p.boots == p.server.boots {
		return p.server
	}
	return nil
}
