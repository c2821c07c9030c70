package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// copyJob is the program that copies the data in a rebuild. It is a process of its own
// on the host of the target: it goes on when its monitor is killed or stands still, and
// never hears that it may delete anything if it had not heard so before.
type copyJob struct {
	c             *cluster
	m             *instance
	order         operation.CopyOrder
	donor, target *server
	wake          func()
	p             operation.Progress
	over          bool
	allowed       bool // to delete the data of the target
	automatic     bool
	// What is copied.
	data    tables
	log     []gtid.GTID
	slave   gtid.GTID
	current gtid.GTID
	state   map[string]stateRow
	members map[string]memberRow
}

var _ monitor.Rebuilding = (*copyJob)(nil)

// rebuild is the Rebuilder of a monitor. A newer attempt ends an older one.
func (m *instance) rebuild(o operation.CopyOrder, donor, target topology.Server, wake func()) (monitor.Rebuilding, error) {
	c := m.c
	j := &copyJob{c: c, m: m, order: o, donor: c.byName(donor.Name), target: c.byName(target.Name), wake: wake, p: operation.Progress{Phase: "copy", Percent: -1}}
	if old := c.copies[j.target]; old != nil {
		old.over = true
	}
	c.copies[j.target] = j
	c.w.logf("%s begins to copy %s to %s", m.name, donor.Name, target.Name)
	j.later(20*time.Second, func() { j.copy(20) })
	return j, nil
}

// later goes on after up to a time.
func (j *copyJob) later(most time.Duration, then func()) {
	j.c.w.after(time.Millisecond+time.Duration(j.c.copying.Int64N(int64(most))), func() {
		if !j.over {
			then()
		}
	})
}

// tell has the monitor see what has changed.
func (j *copyJob) tell(change func()) {
	j.m.live(func() {
		change()
		j.wake()
	})
}

func (j *copyJob) fail(format string, args ...any) {
	j.over = true
	err := fmt.Errorf(format, args...)
	j.c.w.logf("the copy to %s fails: %v", j.target.name, err)
	j.tell(func() { j.p.Ended, j.p.Err = true, err })
}

// copy reads the donor. What it has read is complete once no commit is under way, which
// BACKUP STAGE BLOCK_COMMIT waits for.
func (j *copyJob) copy(attempts int) {
	d := j.donor
	switch {
	case !d.running() || !j.c.net.open(&d.node, &j.target.node) || !j.c.net.open(&j.target.node, &d.node):
		j.fail("%s cannot be read", d.name)
		return
	case d.holdUp() > 0 && attempts == 0:
		j.fail("a commit on %s does not end", d.name)
		return
	case d.holdUp() > 0:
		j.later(time.Second, func() { j.copy(attempts - 1) })
		return
	}
	j.data, j.members = d.data.clone(), maps.Clone(d.members)
	j.log, j.slave, j.current, j.state = slices.Clone(d.log), d.slave, d.currentPos(), maps.Clone(d.state)
	j.c.w.logf("%s is copied to %s as of %s", d.name, j.target.name, j.current)
	j.later(5*time.Second, func() { j.tell(func() { j.p.Asks = true }) })
}

// Progress implements operation.Copy.
func (j *copyJob) Progress() operation.Progress { return j.p }

// Allow implements monitor.Rebuilding.
func (j *copyJob) Allow() {
	j.p.Asks, j.allowed, j.automatic = false, true, j.m.heals(j.target)
	j.later(50*time.Millisecond, j.replace)
}

// Stop implements operation.Copy.
func (j *copyJob) Stop(bool) {
	j.c.w.logf("the copy to %s is stopped", j.target.name)
	j.over = true
	if !j.p.Ended {
		j.p.Ended, j.p.Err = true, errors.New("it was stopped")
	}
}

// replace deletes the data of the target.
func (j *copyJob) replace() {
	t := j.target
	if t.off {
		j.fail("%s has no power", t.name)
		return
	}
	t.crash("stopped to be rebuilt")
	j.c.check.deleted(j.m, t)
	if j.c.opt.Dumps {
		j.state, j.members = t.state, t.members
	}
	t.wipe()
	j.later(15*time.Second, j.install)
}

// wipe deletes the data of a server that is down.
func (s *server) wipe() {
	s.boots++ // nothing else starts it
	s.gutted, s.bare, s.base, s.data = true, false, 0, tables{}
	s.log, s.place, s.slave, s.logged, s.state = nil, map[gtid.GTID]int{}, gtid.GTID{}, gtid.GTID{}, nil
	s.undoing, s.members = undoing{}, nil
	clear(s.threw)
	clear(s.got)
	for len(s.links) > 0 {
		s.forget(s.links[0])
	}
	s.remember()
	s.logf("its data is deleted")
}

// install starts the target with the copy.
func (j *copyJob) install() {
	t := j.target
	if t.off {
		j.fail("%s has no power", t.name)
		return
	}
	t.log, t.data, t.slave, t.state, t.members = j.log, j.data, j.slave, j.state, j.members
	for i, g := range t.log {
		t.place[g] = i
	}
	t.base, t.bare, t.gutted = len(t.log), true, false
	t.remember()
	t.boot()
	j.over = true
	copied := position(j.current)
	if j.c.opt.MySQL {
		copied = gtid.PositionOfSet(setOf(j.log...))
	}
	j.c.w.after(time.Duration(j.c.copying.Int64N(int64(200*time.Millisecond))), func() {
		j.tell(func() { j.p.Ended, j.p.Position = true, copied })
	})
}

// forgetHistory is RESET MASTER.
func (s *server) forgetHistory() {
	s.base, s.bare = len(s.log), true
	s.remember()
}

// setPosition sets what a copied server is to know of its data. Anything else than
// what the data has would be a fault that shows much later, if at all.
func (s *server) setPosition(variable, text string, out *answer) {
	last, _ := s.last()
	switch variable {
	case "slave_pos":
		if text != position(last).String() {
			s.c.w.fail("R1", "gtid_slave_pos of %s is set to %q, and its data has %q", s.name, text, position(last))
		}
		s.slave = last
	case "binlog_state":
		if len(s.log) > s.base {
			out.err = sqlError(1948, "Specified value for @@gtid_binlog_state contains no value for what is in the binary log")
			return
		}
		s.bare = false
		s.remember()
		// What a server wrote before the copy is left out where it has written more since:
		// that comes by replication.
		want := s.positions().state
		var missing []gtid.GTID
		got, err := gtid.ParseState(text)
		for g := range want.All() {
			since := func(o *server) bool { return o.highest[g.Server-1].Seq > last.Seq }
			if !got.Contains(g) && !slices.ContainsFunc(s.c.servers, since) {
				missing = append(missing, g)
			}
		}
		if err != nil || len(missing) > 0 || !want.Contains(last) || !got.Contains(last) {
			s.c.w.fail("R1", "gtid_binlog_state of %s is set to %q, and its data has %q", s.name, text, want)
		}
	}
}

// deleted is called before the data of a server is deleted: R2.
func (k *checker) deleted(m *instance, t *server) {
	k.checks++
	if k.c.copies[t].automatic {
		k.discarded(m, t)
	} else if m.forced[t.name] {
		k.giveUp(t)
		return // a person wanted that
	}
	for _, w := range k.writes {
		if !w.protected() || !t.stores(w) {
			continue
		}
		safe, others := false, 0
		for _, s := range k.c.servers {
			if s == t || s == w.on {
				continue
			}
			safe = safe || s.stores(w)
			if cn := m.conns[s.index]; !cn.server.Up() || m.Now()-cn.upSince < m.timing.Interval+m.timing.Timeout {
				continue // it has just come back: as far as the monitor can know, there is no replica to wait for
			}
			if s.running() && len(s.links) > 0 && s.links[0].from == k.published && s.links[0].connected && s.links[0].sql {
				others++
			}
		}
		switch {
		case safe, others == 0 && w.on.stores(w) && (w.on != t || w.by != nil):
		case k.truncated[w.gtid] && k.excuses(r2BinlogLoss):
		default:
			k.c.w.fail("R2", "the data of %s is deleted, which alone beside %s has %s", t.name, w.on.name, w.gtid)
			return
		}
	}
}

// askRebuild has a person ask for a rebuild, in one of four times whatever speaks against it.
func (c *cluster) askRebuild(f Fault) (*instance, *server) {
	l, s := c.leader(), c.servers[f.A%len(c.servers)]
	if l == nil {
		return nil, s
	}
	cmd := monitor.Command{Action: monitor.ActRebuild, Server: s.name, Force: f.B%4 == 0}
	if f.B%3 == 0 {
		cmd.From = c.servers[f.B/12%len(c.servers)].name
	}
	l.forced[s.name] = cmd.Force
	c.command(l, cmd)
	return l, s
}

// finish has a person rebuild what was left unfinished, and what nobody has the binary
// logs for any more. Where no replica acknowledges what the primary writes, a copy of it
// would not end: semi-sync is turned off there, as the refusal says, except on a pair. Nor would a rebuild
// end beside a replica whose replication was left stopped: it is started, as the fault says.
func (c *cluster) finish(left int) {
	c.w.after(15*time.Second, func() {
		if l := c.leader(); l != nil && !c.w.ended {
			if p := c.primary(); p.running() && p.semi.primary && !c.acknowledges(p) && !c.opt.installedPair() {
				p.logf("a person turns semi-sync off")
				c.check.excuse(l1NoAcknowledger)
				p.semi.primary, c.check.relaxed = false, true
				p.acknowledge(len(p.log)-1, nil)
			}
			for _, s := range c.servers {
				if s.running() && s.halted() {
					s.logf("a person starts replication")
					c.check.excuse(l1Interrupted)
					s.byHand(true, s.links[0], "")
				}
			}
			var out []*server
			for _, s := range c.servers {
				if c.copies[s].idle() && c.leftOut(s) {
					out = append(out, s)
				}
			}
			if len(out) > 0 { // one may have to wait for another, whose vote is missing
				s := out[left/2%len(out)]
				if !s.gutted && !s.bare && s.outrun() {
					c.check.excuse(l1MissingBinlog)
				} else {
					c.check.excuse(l1Rebuild)
				}
				cmd := monitor.Command{Action: monitor.ActRebuild, Server: s.name}
				if left%2 == 0 {
					cmd.From = c.primary().name // the others may lag
				}
				c.command(l, cmd)
			}
		}
		if left > 0 {
			c.finish(left - 1)
		}
	})
}

// acknowledges reports whether a replica acknowledges what a server writes.
func (c *cluster) acknowledges(p *server) bool {
	return slices.ContainsFunc(c.servers, func(s *server) bool {
		return slices.ContainsFunc(s.links, func(l *source) bool { return l.from == p && l.connected && l.semi })
	})
}

// unfinished reports whether a person has to rebuild a server.
func (c *cluster) unfinished() bool {
	return slices.ContainsFunc(c.servers, func(s *server) bool { return !c.copies[s].idle() || c.leftOut(s) })
}

// leftOut reports whether only a rebuild makes a server a replica again: its data is not
// whole or may not be, or the primary never had the binary logs that it needs.
func (c *cluster) leftOut(s *server) bool {
	if s.gutted || s.bare || s.outrun() {
		return true
	}
	l := c.leader()
	return l != nil && slices.ContainsFunc(l.View().Operations.Rebuilding, func(r monitor.RebuildView) bool { return r.Server == s.name && !r.Running })
}

// idle reports whether a copy has ended. One that was not allowed to delete anything ends
// with its monitor.
func (j *copyJob) idle() bool { return j == nil || j.over || (j.m.gone && !j.allowed) }

// outrun reports whether a server needs binary logs that the primary never had, and has
// nothing of its own.
func (s *server) outrun() bool {
	p := s.c.primary()
	lacks := func(g gtid.GTID) bool { return !s.has(g) }
	own := func(g gtid.GTID) bool { return !p.has(g) }
	return s != p && !s.witness() && slices.ContainsFunc(p.log[:p.base], lacks) && !slices.ContainsFunc(s.log, own)
}
