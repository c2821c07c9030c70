package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor"
)

const brakeFault = "person stops the primary's writes"

// brakeFaults have no weight, because brakes draws them.
var brakeFaults = []fault{{kind: brakeFault, do: func(c *cluster, f Fault) {
	if p := c.primary(); p.running() && !p.readOnly && len(p.jam) == 0 && p.holdUp() == 0 {
		p.stopWrites(f.For)
	}
}}}

// brakes draws that fault for one in four clusters whose monitors respect it.
func brakes(seed uint64, o Options) []Fault {
	r := generator(seed, "brakes")
	if !o.KeepsReadOnly || r.IntN(4) > 0 {
		return nil
	}
	return []Fault{{At: 20*time.Second + time.Duration(r.Int64N(int64(o.Length/2))), Kind: brakeFault, For: length(r)}}
}

// brake is a person's read_only on a server that took writes. It ends when the server restarts or is made writable.
type brake struct {
	at time.Duration
	// binding is set once a monitor has reported it, and the state table lets the others know.
	binding bool
}

// stopWrites has a person set a server read-only, and hand it back after some time.
func (s *server) stopWrites(d time.Duration) {
	c, b := s.c, &brake{at: s.c.w.now}
	s.readOnly, s.opened, s.sealedAt, s.brake = true, false, c.w.now, b
	s.logf("a person sets read_only to true")
	var handBack func()
	handBack = func() {
		if s.brake != b || c.w.ended {
			return
		}
		if m := c.leader(); m != nil && reportsBrake(m.View(), s) {
			c.command(m, monitor.Command{Action: monitor.ActResume})
		}
		c.w.after(3*time.Second, handBack)
	}
	if c.opt.KeepsReadOnly {
		c.w.after(d, handBack)
	}
}

func reportsBrake(v monitor.View, s *server) bool {
	return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool {
		return f.Code == evidence.CodeReadOnlyPrimary && strings.Contains(f.Text, "has set the primary "+s.name+" read-only")
	})
}

// attributes checks O2 for the primary monitor's view: read_only passes for a person's only if it is.
func (k *checker) attributes(m *instance) {
	if _, _, offered := m.Primary(); offered || !k.c.opt.KeepsReadOnly {
		return
	}
	c, v := k.c, m.View()
	for _, s := range c.servers {
		switch {
		case !reportsBrake(v, s):
		case s.brake != nil:
			unaware := func(o *server) bool {
				return !strings.Contains(o.state["by hand"].value, `"`+s.name+`":{"primary":true`)
			}
			s.brake.binding = s.brake.binding || !slices.ContainsFunc(c.servers, unaware)
		case s.readOnly && (s.releasedAt == 0 || c.w.now > s.releasedAt+c.opt.timing().StaleAfter()):
			c.w.fail("O2", "%s takes the read_only of %s for a person's", m.name, s.name)
		}
	}
}

// endBrake is called when a server restarts or a person makes it writable.
func (s *server) endBrake() {
	if s.brake != nil {
		s.brake, s.releasedAt = nil, s.c.w.now
	}
}

// checkBrake checks O2 for a session that makes a server writable.
func (s *server) checkBrake(ses *session) {
	b, c := s.brake, s.c
	if s.endBrake(); b == nil || !b.binding || ses.of == nil {
		return
	}
	const commandTakes = 10 * time.Second
	resumed := slices.ContainsFunc(c.told, func(t *told) bool {
		return t.at+commandTakes >= b.at && strings.HasPrefix(t.command, string(monitor.ActResume))
	})
	moved := slices.ContainsFunc(c.servers, func(o *server) bool { return o != s && (o.openedAt > b.at || o.opened) })
	if !resumed && !moved && c.check.published == s && !c.rowHas("events", `"to":"`+s.name+`"`) {
		c.w.fail("O2", "%s has made %s writable, which a person had set read-only", ses.owner, s.name)
	}
}
