package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/recovery"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

var errInterrupted = errors.New("interrupted")

// console runs lockstepctl recover on the simulated servers.
type console struct {
	c       *cluster
	table   members.Table
	servers []members.Member
	// left is how many batches it sends before it is interrupted; negative for all.
	left int
}

func (k *console) Look(_ context.Context, l members.List, _ string, except []string) (v recovery.Sight) {
	for _, m := range k.servers {
		v = append(v, k.look(m, l, slices.Contains(except, m.Name)))
	}
	return v
}

func (k *console) look(m members.Member, l members.List, skip bool) (sv recovery.Server) {
	s := k.c.byName(m.Name)
	if sv.Settings = (topology.Settings{Name: m.Name, Address: m.Address}); skip {
		return sv
	}
	if sv.Evidence = topology.TimedOut; !s.running() {
		return sv
	}
	sv.Evidence, sv.EverSeen, sv.Rows = topology.Answered, true, map[string]statetable.Row{}
	s.fill(&sv.Server, func(t time.Duration) time.Duration { return t })
	var a answer
	if s.membersStatement(k.table.Select(), &a); a.err == nil {
		sv.Found, _ = k.table.Parse(&a.tables[0])
	}
	for name, r := range s.state {
		if version, _ := strconv.ParseUint(r.version, 10, 64); name != statetable.StampName {
			sv.Rows[name] = statetable.Row{Name: name, Value: r.value, Version: version}
		}
	}
	sv.Stamp = s.state[statetable.StampName].value
	holder := s.locks[serverLock]
	sv.OtherHolder = holder != nil && holder.announcement.List != l.Digest()
	return sv
}

func (k *console) list() members.List {
	l := k.c.list()
	if l.Version == 0 {
		for i, s := range k.c.servers {
			l.Servers = append(l.Servers, members.Member{Name: s.name, Address: s.name + ":3306", Votes: 1})
			if sites := k.c.opt.Layout.Sites; sites != nil {
				l.Servers[i].Site = sites[i]
			}
		}
	}
	return l
}

func (k *console) Exec(_ context.Context, server, sql string) error {
	if k.left--; k.left == -1 {
		return errInterrupted
	}
	var got *answer
	k.c.byName(server).run(&session{owner: "person", user: "monitor", alive: true}, sql, func(a answer) { got = &a })
	for end := k.c.w.now + time.Minute; got == nil; k.c.pass(10 * time.Millisecond) {
		if k.c.w.now > end {
			return fmt.Errorf("%s does not answer %s", server, sql)
		}
	}
	return got.err
}

func (k *console) Sleep(_ context.Context, d time.Duration) error {
	if k.c.pass(d); k.c.w.now > time.Hour || k.c.w.failed != nil {
		return errors.New("it does not end")
	}
	return nil
}

// recoverAs runs the command, which is interrupted after some batches if that number is not negative.
func (c *cluster) recoverAs(t *testing.T, r recovery.Request, batches int) error {
	t.Helper()
	plan, k, err := c.planRecovery(t, r)
	if err != nil || plan.Done {
		return err
	}
	k.left = batches
	return plan.Run(t.Context(), k, func(text string) { c.w.logf("recover: %s", text) })
}

// planRecovery is the command up to its question.
func (c *cluster) planRecovery(t *testing.T, r recovery.Request) (recovery.Plan, *console, error) {
	t.Helper()
	names, _ := locks.NewNames("", "", locks.Agreement{})
	k := &console{c: c, left: -1, table: members.Table{Schema: "lockstep", Marker: names.Marker, Identity: members.NewIdentity("sim", "", "")}}
	cluster := recovery.Cluster{List: k.list(), Table: k.table, State: statetable.Table{Schema: "lockstep", Cluster: "sim"},
		Policy: operation.Policy{ReplicationUser: "repl", ReplicationPassword: "secret", CrossSiteSemiSync: c.opt.Layout.CrossSite}}
	k.servers = cluster.List.Servers
	r.Now = epoch.Add(c.w.now)
	plan, err := recovery.NewPlan(cluster, k.Look(t.Context(), cluster.List, r.Server, nil), r)
	return plan, k, err
}

func inBothFlavors(t *testing.T, change func(*Options), test func(t *testing.T, start func() *cluster)) {
	t.Helper()
	for _, flavor := range []string{"MariaDB", "MySQL"} {
		t.Run(flavor, func(t *testing.T) {
			t.Parallel()
			test(t, func() *cluster {
				return scripted(t, func(o *Options) {
					if o.Members = true; flavor == "MySQL" {
						*o = o.onMySQL()
					}
					change(o)
				})
			})
		})
	}
}

// loseMajority takes the power from s1, s2 and m1. Only the relay log of s3 has the write that it returns.
func (c *cluster) loseMajority(t *testing.T) *write {
	t.Helper()
	c.crash(c.servers[1], true, time.Hour)
	c.pass(time.Second)
	c.servers[2].byHand(false, c.servers[2].links[0], "SQL_THREAD")
	c.pass(100 * time.Millisecond)
	w := c.commitOn(c.servers[0])
	require.True(t, w.acked && !c.servers[2].keeps(w))
	c.crash(c.servers[0], true, time.Hour)
	c.kill(c.monitors[0], true)
	c.pass(20 * time.Second)
	return w
}

// serves requires that a server is offered, has a write, and confirms a new one.
func (c *cluster) serves(t *testing.T, s *server, w *write) {
	t.Helper()
	c.rest()
	c.offered(t, s, "after the recovery")
	require.True(t, s.keeps(w), "%s is lost", w.gtid)
	require.True(t, c.commitOn(s).acked, "commits wait")
}

func (m *instance) reports(code string) bool {
	return slices.ContainsFunc(m.View().Faults, func(f monitor.FaultView) bool { return f.Code == code })
}

func TestRecoverLastSurvivor(t *testing.T) {
	t.Parallel()
	inBothFlavors(t, func(*Options) {}, func(t *testing.T, start func() *cluster) {
		for batches := 0; ; batches++ {
			c := start()
			w := c.loseMajority(t)
			err := c.recoverAs(t, recovery.Request{Server: "s3"}, batches)
			if err == nil {
				require.Greater(t, batches, 5)
				c.serves(t, c.servers[2], w)
				var record statetable.SemiSync
				require.NoError(t, json.Unmarshal([]byte(c.servers[2].state[statetable.SemiSyncName].value), &record))
				require.False(t, record.On, "a monitor of an earlier release would turn semi-sync on, and block all commits")
				require.True(t, record.Suspended)
				return
			}
			require.ErrorIs(t, err, errInterrupted)
			wasOpen := !c.servers[2].readOnly
			c.rest()
			require.Equal(t, wasOpen, !c.servers[2].readOnly, "a monitor has acted on an unfinished recovery, after %d batches", batches)
			require.NoError(t, c.recoverAs(t, recovery.Request{Server: "s3"}, -1), "after %d batches", batches)
			c.serves(t, c.servers[2], w)
		}
	})
}

func TestRecoverIsRefusedBesideAMajority(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Members = true })
	err := c.recoverAs(t, recovery.Request{Server: "s3"}, -1)
	require.ErrorContains(t, err, "3 of 3 votes answer")
	require.ErrorContains(t, err, "s1 is writable and may be a live primary")
}

// TestLostSiteIsFenced lets the old primary return writable, and its monitor return where it cannot see the survivor.
func TestLostSiteIsFenced(t *testing.T) {
	t.Parallel()
	inBothFlavors(t, func(*Options) {}, func(t *testing.T, start func() *cluster) {
		c := start()
		s1, s2, s3 := c.servers[0], c.servers[1], c.servers[2]
		w := c.loseMajority(t)
		require.NoError(t, c.recoverAs(t, recovery.Request{Server: "s3"}, -1))
		c.serves(t, s3, w)

		s1.cnf.readOnly, s2.state["server s2"] = false, stateRow{value: `{"maintenance":true}`, version: "9"}
		s1.boot()
		s2.boot()
		c.pass(5 * time.Second)
		require.True(t, s1.readOnly)
		require.Empty(t, s2.links)
		require.True(t, c.monitors[1].reports("lost_server"))

		c.start(0)
		c.cutOff(c.monitors[0], time.Minute, "s3")
		c.pass(50 * time.Second)
		_, _, offers := c.monitors[0].Primary()
		require.False(t, offers, "the old monitor has a majority of its file")
		c.pass(10 * time.Second)
		c.serves(t, s3, w)

		c.askForChange(members.Add, s2)
		c.rest()
		c.rest()
		require.True(t, c.hasVote(s2) && s2.keeps(w), "%s", s3.members["status"].value)
		c.serves(t, s3, w)
	})
}

// TestOldMonitorFollowsTheRecovery returns a monitor first. It has slept through the recovery, and no other monitor runs.
func TestOldMonitorFollowsTheRecovery(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Members = true })
	w := c.commitOn(c.servers[0])
	c.pass(time.Second)
	c.kill(c.monitors[1], false)
	c.freeze(c.monitors[0], time.Minute)
	c.crash(c.servers[0], true, 50*time.Second)
	c.crash(c.servers[1], true, 50*time.Second)
	c.pass(20 * time.Second)
	require.NoError(t, c.recoverAs(t, recovery.Request{Server: "s3"}, -1))
	c.pass(time.Minute)
	c.serves(t, c.servers[2], w)
	require.True(t, c.servers[0].readOnly)
	require.True(t, c.monitors[0].reports("lost_server"))
}

// TestRecoverSmallerSite keeps two of five servers, and semi-sync between them.
func TestRecoverSmallerSite(t *testing.T) {
	t.Parallel()
	inBothFlavors(t, func(o *Options) { o.Servers, o.WriteEvery = 5, 24*time.Hour }, func(t *testing.T, start func() *cluster) {
		c := start()
		c.net.part("s1", "s5", c.w.now+time.Hour)
		w := c.commitOn(c.servers[0])
		for _, s := range c.servers[:3] {
			c.crash(s, true, time.Hour)
		}
		c.pass(20 * time.Second)
		require.ErrorContains(t, c.recoverAs(t, recovery.Request{Server: "s5"}, -1), "s4 has transactions that s5 lacks")
		require.NoError(t, c.recoverAs(t, recovery.Request{Server: "s4"}, -1))
		c.serves(t, c.servers[3], w)
		require.True(t, c.servers[3].semi.primary && c.servers[4].keeps(w))
	})
}

// restoreAll gives every server a backup of one of them, which has no replication settings.
func (c *cluster) restoreAll(donor *server) {
	state := maps.Clone(donor.state)
	for _, s := range c.servers {
		c.crash(s, false, 10*time.Second)
		for s.state = maps.Clone(state); len(s.links) > 0; {
			s.forget(s.links[0])
		}
	}
}

func TestRestoreStaysClosed(t *testing.T) {
	t.Parallel()
	inBothFlavors(t, func(o *Options) { o.WriteEvery = 24 * time.Hour }, func(t *testing.T, start func() *cluster) {
		for i, restartMonitors := range []bool{true, false, true} {
			c := start()
			w := c.commitOn(c.servers[0])
			c.pass(5 * time.Second)
			if c.restoreAll(c.servers[i]); restartMonitors {
				c.replaceMonitors()
			}
			c.pass(2 * time.Minute)
			require.False(t, slices.ContainsFunc(c.servers, (*server).writes), "backup of s%d", i+1)
			require.Contains(t, c.leader().View().Outage.Remedy, "lockstepctl recover")
			require.NoError(t, c.recoverAs(t, recovery.Request{Server: "s2"}, -1))
			c.serves(t, c.servers[1], w)
			require.True(t, c.servers[1].semi.primary)
			require.False(t, c.leader().reports(evidence.CodeAwaitsRecover))
		}
	})
}

// TestPowerFailureAfterRebuildsIsNoRestore gives both replicas the primary's data first.
func TestPowerFailureAfterRebuildsIsNoRestore(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.Rebuild = true })
	for _, name := range []string{"s2", "s3"} {
		c.leader().forced[name] = true
		c.command(c.leader(), monitor.Command{Action: monitor.ActRebuild, Server: name, From: "s1", Force: true})
		c.pass(time.Minute)
		require.Positive(t, c.byName(name).base, "%s was not rebuilt", name)
	}
	w := c.commitOn(c.servers[0])
	for _, s := range c.servers {
		c.crash(s, true, 10*time.Second)
	}
	c.replaceMonitors()
	c.rest()
	c.serves(t, c.servers[0], w)
}

// TestRestoredPrimaryIsNotToldToResume takes a write from the paused primary alone. A failover would bring that write back.
func TestRestoredPrimaryIsNotToldToResume(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(o *Options) { o.WriteEvery = 24 * time.Hour })
	p := c.servers[0]
	c.commitOn(p)
	c.commitOn(p)
	c.command(c.leader(), monitor.Command{Action: monitor.ActPause})
	c.pass(5 * time.Second)
	c.crash(p, false, 10*time.Second)
	p.shorten(len(p.log) - 1)
	c.rest()
	v := c.leader().View()
	require.NotEmpty(t, v.Readiness.Blockers)
	for _, remedy := range []string{v.Outage.Remedy, v.Readiness.Blockers[0].Remedy} {
		require.Regexp(t, "^[Ii]f you have restored s1 to an earlier time, run lockstepctl recover s1 [^;]*; only otherwise, "+
			"lockstepctl (failover|resume)", remedy)
	}
}
