package publish

import (
	"io"
	"os"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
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
