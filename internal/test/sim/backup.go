package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

const readLock = "FLUSH TABLES WITH READ LOCK"

var errLockWait = sqlError(1205, "Lock wait timeout exceeded; try restarting transaction")

// backupFaults are backups, alone and in the way of an operation.
var backupFaults = []fault{
	{kind: "backup locks a server", weight: 8, backup: true, do: func(c *cluster, f Fault) { c.backUp(c.servers[f.A%len(c.servers)], f.For) }},
	{kind: "backup stops an SQL thread", weight: 6, backup: true, do: func(c *cluster, f Fault) { c.dump(c.replica(f.A), f.For, f.B%2 == 0) }},
	// "No replica acknowledges what a replaced primary still commits."
	{kind: "aimed: the primary hangs beside a backup", weight: 8, backup: true, split: true, do: func(c *cluster, f Fault) {
		if r := c.replica(f.A); f.B%2 == 0 {
			c.backUp(r, f.For+10*time.Second)
		} else {
			c.dump(r, f.For+10*time.Second, f.B/2%2 == 0)
		}
		c.w.after(time.Duration(f.B%6000)*time.Millisecond, func() { c.hangUntilReplaced(f) })
	}},
	// "No earlier statement connects a replica to a replaced primary."
	{kind: "aimed: a repointing waits for a backup, and its source hangs", weight: 8, backup: true, split: true, do: func(c *cluster, f Fault) {
		c.backUp(c.replica(f.A), f.For+5*time.Second)
		c.burst(f.A)
		c.w.after(100*time.Millisecond, func() { c.command(c.leader(), monitor.Command{Action: monitor.ActSwitchover}) })
		c.w.after(time.Duration(500+f.B%3000)*time.Millisecond, func() {
			if c.hangUntilReplaced(f); f.A/8%2 == 0 {
				c.restartMonitors(0)
			}
		})
	}},
}

// replica picks a server other than the primary.
func (c *cluster) replica(n int) *server {
	return c.servers[(c.primary().index+1+n%(len(c.servers)-1))%len(c.servers)]
}

// hangUntilReplaced freezes the primary amid writes, until another server is published.
func (c *cluster) hangUntilReplaced(f Fault) {
	p, t := c.primary(), c.opt.timing()
	c.burst(f.A)
	c.w.after(time.Duration(f.A%20)*time.Millisecond, func() {
		p.freeze(c.w.now + t.StaleAfter() + t.FailoverAfter() + 20*time.Second)
		c.thaw = p
	})
}

// backUp holds a global read lock for a time. It gives up if commits are under way.
func (c *cluster) backUp(s *server, d time.Duration) {
	if !s.running() || s.backup != nil || s.blocker != nil || s.holdUp() > 0 || s.jams() {
		return
	}
	ses := s.connect("person", "backup")
	s.backup = ses
	s.logf("a backup takes a global read lock")
	c.w.after(d, func() { s.awake(func() { s.end(ses, "the backup is done") }) })
}

// dump stops the SQL thread for a time, as mariadb-dump --dump-slave does.
func (c *cluster) dump(s *server, d time.Duration, locks bool) {
	if !s.running() || len(s.links) == 0 {
		return
	}
	s.byHand(false, s.links[0], "SQL_THREAD")
	if locks {
		c.w.after(time.Second, func() { c.backUp(s, d-time.Second) })
	}
	c.w.after(d, func() {
		if c.failingOver() {
			s.resumedInFailover = c.w.now
		}
		c.replicate(s)
	})
}

func (c *cluster) failingOver() bool {
	m := c.leader()
	return m != nil && slices.ContainsFunc(m.Operations(), func(r operation.Record) bool {
		return r.Kind == operation.Failover && r.EndedAt == nil
	})
}

func probesWriteLock(sql string) bool {
	return sql == serversql.WriteLock || sql == serversql.ConfirmWriteLock
}

// needsWriteLock reports whether a global read lock holds a statement up.
func needsWriteLock(sql string) bool {
	return probesWriteLock(sql) || slices.ContainsFunc(
		[]string{"INSERT ", "UPDATE ", "DELETE ", "CREATE ", "SET GLOBAL gtid_slave_pos=", "RESET MASTER"},
		func(verb string) bool { return strings.HasPrefix(sql, verb) })
}

// awaitWriteLock has such a statement wait for a second at most.
func (s *server) awaitWriteLock(sql string, out *answer) (time.Duration, func()) {
	if probesWriteLock(sql) {
		out.err = errLockWait
		return 0, nil
	}
	return time.Second, func() {
		if out.again = s.backup == nil; !out.again {
			out.err = errLockWait
		}
	}
}
