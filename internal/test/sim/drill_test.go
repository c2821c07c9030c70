package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// Drill lets a test cause an incident in virtual time, and read what the monitors say about it.
// Nothing heals unless the test or a monitor repairs it.
type Drill struct {
	t testing.TB
	c *cluster
	// fullDisk is the server that waits for disk space; "" for none.
	fullDisk string
}

// forGood outlasts every drill.
const forGood = 24 * time.Hour

// NewDrill starts MariaDB servers and two monitors as init and prepare leave them, and clients that write all the time.
// The primary is s1, and the primary monitor is m1.
func NewDrill(t testing.TB, servers int) *Drill {
	t.Helper()
	o := Options{Servers: servers, Monitors: 2, Newer: true, Backups: true, Pool: 10,
		Lag: 2 * time.Millisecond, NetTimeout: 4 * time.Second, WriteEvery: time.Second}
	d := &Drill{t: t, c: newCluster(1, o.afterPrepare().installed(), true)}
	d.c.configure = func(m *instance, _ *monitor.Config) []monitor.Option {
		return []monitor.Option{withFleet(drillFleet{m, d})}
	}
	t.Cleanup(d.c.end)
	d.Pass(time.Minute)
	if v := d.View("m1"); !v.Monitor.Primary || v.Health != monitor.HealthOK {
		t.Fatalf("m1 does not lead a healthy cluster: %+v", v)
	}
	return d
}

// Pass lets virtual time pass. A broken invariant fails the test.
func (d *Drill) Pass(span time.Duration) {
	d.t.Helper()
	w := d.c.w
	if w.run(w.now + span); w.failed != nil {
		d.t.Fatalf("%v\n%s", w.failed, strings.Join(w.trace, "\n"))
	}
}

// View returns the view of the monitor m1 or m2.
func (d *Drill) View(name string) monitor.View {
	return d.c.monitors[slices.IndexFunc(d.c.monitors, func(m *instance) bool { return m.name == name })].View()
}

// Command gives the primary monitor a command, which it must accept.
func (d *Drill) Command(cmd monitor.Command) {
	d.t.Helper()
	d.c.command(d.c.leader(), cmd)
	reply := d.c.told[len(d.c.told)-1]
	d.Pass(5 * time.Second)
	if <-reply.done; reply.refusal != "" {
		d.t.Fatalf("%s: %s", reply.command, reply.refusal)
	}
}

// Crash ends the processes of servers.
func (d *Drill) Crash(servers ...string) {
	for _, name := range servers {
		d.c.byName(name).crash("crash")
	}
}

// CutOff drops all packets between a server or a monitor and some others.
func (d *Drill) CutOff(host string, from ...string) {
	for _, other := range from {
		d.c.net.part(host, other, forGood)
	}
}

// Reconnect undoes every CutOff.
func (d *Drill) Reconnect() { d.c.net.heal() }

// StopReplication is an operator's STOP SLAVE.
func (d *Drill) StopReplication(server string) {
	s := d.c.byName(server)
	s.byHand(false, s.links[0], "")
}

// BreakApplier makes the next transaction fail on a replica with a duplicate key, at every attempt.
func (d *Drill) BreakApplier(server string) { d.c.byName(server).duplicateKey = true }

// SlowApplier makes a replica apply more slowly than the clients write.
func (d *Drill) SlowApplier(server string) { d.c.slowApply[server] = forGood }

// WriteAsRoot logs a transaction on a server despite read_only.
func (d *Drill) WriteAsRoot(server string) {
	s := d.c.byName(server)
	s.strayed = true
	s.append(&write{c: d.c, gtid: s.nextGTID(), on: s, boots: s.boots, at: d.c.w.now, checksum: d.c.checksums.Uint64()})
}

// WriteIrreversibly has a client commit a transaction that no flashback can undo.
func (d *Drill) WriteIrreversibly(server string) {
	s := d.c.byName(server)
	s.undoing.obstacle = "a table uses the engine MyISAM"
	s.commit(&write{c: d.c, from: d.c.leader(), sent: d.c.w.now})
}

// UseUpConnections has clients take all of max_connections. The monitors can still log in.
func (d *Drill) UseUpConnections(server string) { d.c.byName(server).conditions.crowded = forGood }

// FillDisk makes every write on a server wait for disk space.
func (d *Drill) FillDisk(server string) {
	d.fullDisk = server
	d.c.byName(server).hang(forGood)
}

// HoldReadLock has a backup take a global read lock.
func (d *Drill) HoldReadLock(server string) { d.c.backUp(d.c.byName(server), forGood) }

// drillFleet adds to the probes what an operator would read of real servers, and seeds leave out.
type drillFleet struct {
	*instance
	d *Drill
}

// Observe implements seam.Fleet.
func (f drillFleet) Observe(ctx context.Context) ([]topology.Server, []locks.Row) {
	servers, rows := f.instance.Observe(ctx)
	for i := range servers {
		s := &servers[i]
		if !s.Up() {
			continue
		}
		if s.Name == f.d.fullDisk {
			s.NoSpace, s.Faults = true, append(slices.Clone(s.Faults), diskFullFault(s.Name))
		}
		s.Replication = slices.Clone(s.Replication)
		for j := range s.Replication {
			f.c.byName(s.Name).describeApplier(&s.Replication[j])
		}
	}
	return servers, rows
}

// diskFullFault repeats the fault of package backend, which does not run in the simulation.
func diskFullFault(server string) topology.Fault {
	return topology.Fault{Code: topology.CodeDiskFull, Text: "the disk of " + server + " is full, and its writes wait for space",
		Remedy: "free space on its data and binary log disk (docs/runbooks/replication.md#disk-low). " +
			"Do not KILL its connections: partial transactions would stay in the binary log"}
}

// describeApplier fills in Last_SQL_Error and Seconds_Behind_Master.
func (s *server) describeApplier(r *topology.Replication) {
	if l := s.link(r.Name); l != nil && len(l.relay) > 0 && r.SecondsBehind == topology.Yes {
		r.Seconds = uint64((s.c.w.now - s.arrived[l.relay[0]].at) / time.Second)
	}
	switch r.SQLErrno {
	case 1062:
		r.ReadSQLError("Could not execute Write_rows_v1 event on table app.t; Duplicate entry '7' for key 'PRIMARY', Error_code: 1062; " +
			"handler error HA_ERR_FOUND_DUPP_KEY; the event's master log bin.000001, end_log_pos 4711")
	case 1950:
		last, _ := s.last()
		r.SQLError = fmt.Sprintf("An attempt was made to binlog GTID 0-%d-%d which would create an out-of-order sequence number "+
			"with existing GTID %s, and gtid strict mode is enabled", r.SourceServerID, s.slave.Seq+1, last)
	}
}
