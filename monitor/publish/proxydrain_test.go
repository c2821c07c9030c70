package publish

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// draining returns a driver that leads to an address, and the views without and with a hold.
func draining(t *testing.T, p Proxy, address string) (d *driver, free, held monitor.View) {
	t.Helper()
	d, free = &driver{p: p, log: zerolog.Nop(), counters: NewCounters()}, calm()
	free.Primary.Address = address
	require.Eventually(t, func() bool { d.look(t.Context(), free); return d.failing == "" }, time.Minute, 20*time.Millisecond)
	held = free
	held.Drain = &monitor.DrainView{Server: "s1", Hold: true}
	return d, free, held
}

func TestProxySQLIsDrained(t *testing.T) {
	p := newProxySQL(t, "(10,'db1',3306,'OFFLINE_HARD',77)")
	admin := ProxySQL{Address: p.server.Addr(), User: "admin", Password: "secret", Writer: 10}
	row := func() []string { return p.sql("SELECT status, comment FROM runtime_mysql_servers")[1] }
	d, free, held := draining(t, admin, "db1:3306")
	p.sql("INSERT INTO sessions VALUES (10,'Sleep',0,1,0), (20,'Query',0,0,0)")
	d.look(t.Context(), held)
	require.Equal(t, offlineSoft, row()[0])
	require.Empty(t, d.traffic().Drained, "a transaction is open")
	p.sql("UPDATE sessions SET in_transaction=0")
	d.look(t.Context(), held)
	require.Equal(t, "s1", d.traffic().Drained)

	// The switchover is undone, and meanwhile the daemon has restarted.
	d, _, _ = draining(t, admin, "db1:3306")
	require.Equal(t, []string{online, ""}, row())

	p.sql("UPDATE mysql_servers SET status='OFFLINE_SOFT'; UPDATE runtime_mysql_servers SET status='OFFLINE_SOFT'")
	d.look(t.Context(), held)
	d.look(t.Context(), free)
	require.Equal(t, []string{offlineSoft, ""}, row(), "an operator's status stays")
	require.Empty(t, d.traffic().Drained)
}

func TestProxySQLKeepsSessionsThatInserted(t *testing.T) {
	p := newProxySQL(t, "(10,'db1',3306,'ONLINE',77)")
	admin := ProxySQL{Address: p.server.Addr(), User: "admin", Password: "secret", Writer: 10}
	for _, tc := range []struct {
		session string
		waited  time.Duration
		done    bool
	}{
		{"'Sleep',5000,0,1", 0, false},
		{"'Sleep',5000,0,1", sessionDrainTime, true},
		{"'Query',1,0,1", sessionDrainTime, true}, // it inserts without a pause
		{"'Execute',300,0,0", sessionDrainTime, false},
		{"'Sleep',300,1,1", sessionDrainTime, false},
		{"'Sleep',1000,1,1", monitor.DrainTime, true},
	} {
		p.sql("DELETE FROM sessions; INSERT INTO sessions VALUES (10," + tc.session + ")")
		done, err := admin.drain(t.Context(), tc.waited)
		require.Equal(t, tc.done, done, tc)
		if tc.done {
			require.ErrorContains(t, err, "mysql-auto_increment_delay_multiplex")
		} else {
			require.NoError(t, err)
		}
	}
}

// statusOf is the status of each server in the hostgroup, in the order of their names.
func (p *proxySQL) statusOf(group int) string {
	return p.sql(fmt.Sprintf("SELECT COALESCE(GROUP_CONCAT(status,' '),'none') FROM "+
		"(SELECT status FROM mysql_servers WHERE hostgroup_id=%d ORDER BY hostname)", group))[1][0]
}

// scripted is a monitor whose view a test chooses each time that it is read.
type scripted func() monitor.View

func (s scripted) View() monitor.View                      { return s() }
func (scripted) Watch(context.Context, func(monitor.View)) {}
func (scripted) Operations() []operation.Record            { return nil }

func TestProxySQLIsDrainedAtTheStartAndTheEnd(t *testing.T) {
	known := calm()
	other := calm()
	other.Primary = &monitor.Endpoint{Name: "s2", Address: "10.0.0.2:3306"}
	for name, tc := range map[string]struct {
		// first is the view until the primary is OFFLINE_SOFT, and then the one after that.
		first, then monitor.View
		// finishes is true if the statement then ends.
		finishes bool
	}{
		"the end waits for a statement":       {known, known, true},
		"the start waits for a statement":     {monitor.View{}, monitor.View{}, true},
		"a failover ends the wait":            {known, other, false},
		"the loss of a primary ends the wait": {known, monitor.View{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProxySQL(t, "(10,'10.0.0.1',3306,'ONLINE',77), (20,'10.0.0.2',3306,'ONLINE',77), (30,'10.0.0.2',3306,'ONLINE',77)")
			p.sql("INSERT INTO sessions VALUES (10,'Query',300,0,0)")
			admin := ProxySQL{Address: p.server.Addr(), User: "admin", Writer: 10, Reader: new(20)}
			d := &driver{p: admin, log: zerolog.Nop(), counters: NewCounters(), wanted: primaryAddress(tc.first)}
			softViews := 0
			d.release(t.Context(), scripted(func() monitor.View {
				if p.statusOf(10) == online {
					return tc.first
				}
				if softViews++; tc.finishes {
					p.sql("DELETE FROM sessions")
				}
				return tc.then
			}))
			require.Equal(t, 1, softViews)
			require.Equal(t, []string{offlineSoft, offlineSoft, online}, []string{p.statusOf(10), p.statusOf(20), p.statusOf(30)})
		})
	}
}

func TestProxySQLIsOfflineAtTheEndThoughSessionsRemain(t *testing.T) {
	p := newProxySQL(t, "(10,'10.0.0.1',3306,'ONLINE',77)")
	p.sql("INSERT INTO sessions VALUES (10,'Sleep',0,1,0)")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	views, began := 0, time.Now()
	Drive(ctx, scripted(func() monitor.View {
		if views++; views == 3 {
			cancel()
		}
		return calm()
	}), ProxySQL{Address: p.server.Addr(), User: "admin", Writer: 10}, zerolog.Nop(), NewCounters())
	require.GreaterOrEqual(t, time.Since(began), leaveTime, "it waits for the transaction")
	require.Equal(suite.Safety(t), "OFFLINE_HARD", p.statusOf(10))
}

func TestReadersAreDrainedForPlannedWork(t *testing.T) {
	s2, began := backend{"10.0.0.2", 3306}, time.Now()
	for _, tc := range []struct {
		state      string
		switchover bool
		want       string
	}{
		{"Replica Maintenance", false, offlineSoft},
		{"Read-only Running", true, offlineSoft},
		{"Read-only Running", false, ""},
		{"Down", true, ""},
		{"Maintenance Rebuilding", false, ""},
	} {
		var d departures
		v := calm()
		readers := readersOf(v)
		if v.Servers[1].State = strings.Fields(tc.state); tc.switchover {
			v.Drain = &monitor.DrainView{Server: "s1"}
		}
		readers = d.soften(readersOf(v), readers, v, began)
		require.Equal(t, tc.want, readers[s2], tc)
		v.Drain = nil
		readers = d.soften(readersOf(v), readers, v, began.Add(leaveTime-1))
		require.Equal(t, tc.want, readers[s2], tc)
		for range 2 {
			readers = d.soften(readersOf(v), readers, v, began.Add(leaveTime))
			require.NotContains(t, readers, s2, tc)
		}
	}
}

func TestHAProxyIsDrained(t *testing.T) {
	start, socket, port := haproxy(t)
	defer start()()
	d, free, held := draining(t, &HAProxy{Socket: "unix:" + socket, Server: "writer/primary"}, hello(t, "one"))
	answers := func() string {
		got, c := greeting(t, port)
		if c != nil {
			_ = c.Close()
		}
		return got
	}
	_, session := greeting(t, port)
	defer func() { _ = session.Close() }()
	read := func(limit time.Duration) error {
		require.NoError(t, session.SetReadDeadline(time.Now().Add(limit)))
		_, err := session.Read(make([]byte, 1))
		return err
	}
	began := time.Now()
	require.Eventually(t, func() bool { d.look(t.Context(), held); return d.traffic().Drained == "s1" }, time.Minute, 10*time.Millisecond)
	require.GreaterOrEqual(t, time.Since(began), sessionDrainTime, "it waits for the session")
	require.Empty(suite.Safety(t), answers())

	d.look(t.Context(), free)
	require.Equal(t, "one\n", answers())
	require.ErrorIs(t, read(50*time.Millisecond), os.ErrDeadlineExceeded, "an undone switchover closes nothing")

	d.look(t.Context(), held)
	held.Primary = nil
	d.look(t.Context(), held)
	require.ErrorIs(suite.Safety(t), read(time.Minute), io.EOF)
}
