package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestSwitchoverLooksFirst(t *testing.T) {
	t.Parallel()
	c := prepared(t, 2)
	p := c.Primary()
	p.MustExec(t, "CREATE TABLE app.t (id INT PRIMARY KEY)")
	require.NoError(t, c.WaitSync(t.Context()))
	m := leader(t, configOf(c, byHand, slower, policy(func(p *operation.Policy) { p.SwitchoverTimeout = fastTimeout })))
	// during runs a statement as root, for at least two seconds and until check has returned.
	during := func(statement string, check func(id string)) {
		client, ended := mustConnect(t, p, testdb.RootUser), make(chan struct{})
		id := fmt.Sprint(client.id)
		go func() {
			defer close(ended)
			_, _ = client.conn.ExecContext(context.WithoutCancel(t.Context()), statement)
		}()
		suite.Eventually(t, func(t testing.TB) bool {
			return p.MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO IS NOT NULL AND TIME>=2 AND ID="+id) == "1"
		}, time.Minute, 50*time.Millisecond)
		defer func() { p.MustExec(t, "KILL QUERY "+id); <-ended }()
		check(id)
	}

	during("INSERT INTO app.t SELECT SLEEP(600)", func(id string) {
		rec := endOf(t, m, accepted(t, m, to("s2")).ID, time.Minute)
		require.Equal(t, operation.Failed, rec.Outcome, "%+v", rec)
		require.Contains(t, rec.Detail, "wait, or KILL "+id+"; no server was changed")
	})
	during("select /* gh-ost `app`.`t` */ SLEEP(600)", func(id string) {
		refusedAs(t, m, to("s2"), "schema_change", "connection "+id)
	})

	open := mustConnect(t, p, testdb.AppUser)
	open.run("BEGIN", "INSERT INTO app.t VALUES (7)")
	dry := to("s2")
	dry.DryRun = true
	var notes string
	require.Eventually(t, func() bool { // INNODB_TRX is refreshed only after 100 ms without a read
		if reply, err := m.Command(t.Context(), dry); err == nil {
			notes = strings.Join(reply.Plan.Notes, "\n")
		}
		return strings.Contains(notes, "would be killed on s1: "+testdb.AppUser+"@")
	}, time.Minute, 300*time.Millisecond)
	require.Regexp(t, fmt.Sprintf(`would be killed on s1: %s@\S+, connection %d\b`, testdb.AppUser, open.id), notes)

	if strings.Contains(p.MustQuery(t, "SELECT VERSION()"), "MariaDB") {
		require.Contains(t, notes, "accounts that bypass read_only: root.")
		during("SELECT /*!40001 SQL_NO_CACHE */ SLEEP(600)", func(id string) { refusedAs(t, m, to("s2"), "backup", "connection "+id) })
		p.MustExec(t, "CREATE TABLE app._t_new (id INT PRIMARY KEY)")
		refusedAs(t, m, to("s2"), "schema_change", "app._t_new")
		return
	}
	mustConnect(t, p, testdb.RootUser).run(hotLock)
	refusedAs(t, m, to("s2"), "primary_locked")
}
