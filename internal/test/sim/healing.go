package sim

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// pause blocks a task of the monitor for up to a time.
func (m *instance) pause(most time.Duration) {
	m.await(time.Millisecond+time.Duration(m.c.copying.Int64N(int64(most))), func(func()) {})
}

// Restart is restart_command: it logs in to the host, kills the server and starts it.
func (m *instance) Restart(ctx context.Context, name string) error {
	m.c.recorder.action(m, "restart command", name)
	c, s := m.c, m.c.byName(name)
	ordered := c.w.now
	if m.pause(time.Second); ctx.Err() != nil {
		return ctx.Err()
	}
	if s.off || !c.net.open(&m.node, &s.node) || !c.net.open(&s.node, &m.node) {
		return errors.New("ssh: connection timed out")
	}
	c.w.logf("%s runs restart_command for %s", m.name, name)
	recovery := time.Duration(c.copying.Int64N(int64(5 * time.Second)))
	s.restartOrdered = ordered
	c.crash(s, false, recovery)
	m.await(recovery, func(func()) {})
	return nil
}

// Salvage saves the transactions in a server's binary log that the primary lacks, as package salvage does.
func (m *instance) Salvage(ctx context.Context, name string, primary gtid.State) (n int, foreign, sinceStart, rotated bool, err error) {
	m.c.recorder.action(m, "salvage", name)
	m.pause(2 * time.Second)
	err = m.visit(ctx, name, func(s *server, reply func(answer)) {
		for _, w := range s.data.rows[s.base:] {
			own := w.gtid.Server == s.id
			sinceStart = sinceStart || own && w.boots == s.boots
			if !contains(primary, w.gtid) {
				n, foreign, w.saved = n+1, foreign || !own, true
				rotated = rotated || w.boots != s.boots // each start begins a file
			}
		}
		s.logf("%s saves %d transactions", m.name, n)
		reply(answer{})
	}).err
	return n, foreign, sinceStart, rotated, err
}
