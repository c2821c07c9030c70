package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestErrantReplica names a replica that goes on to replicate though it has a transaction
// of its own, and no other one, while the primary is written to.
func TestErrantReplica(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c, byHand))
	second := start(t, configOf(c, byHand, named("second")))
	until(t, second, 5*time.Second, "follows", offers("s1"))
	w := writing(t, c, m)
	require.NoError(t, w.WaitAcked(t.Context(), 100))
	require.Empty(t, faultText(m.View(), "errant"))
	until(t, m, 5*time.Second, "no fault", noFaults)
	s3 := c.Servers[2]
	s3.MustExec(t, "SET STATEMENT gtid_domain_id=7 FOR CREATE TABLE app.errant (id INT PRIMARY KEY)")
	for _, x := range []running{m, second} {
		v := until(t, x, 5*time.Second, "it is named", allOf(hasFault("errant", "s3"), replicates("s3", "s1")))
		require.Contains(t, faultText(v, "errant"), "7-"+s3.MustQuery(t, "SELECT @@server_id")+"-1")
	}
	until(t, m, 5*time.Second, "it is no candidate", func(v monitor.View) bool {
		return v.Operations.Next == "s2" && strings.Contains(v.Operations.Rejected["s3"], "errant transactions")
	})
	for until := w.Snapshot().Acked + 500; w.Snapshot().Acked < until; {
		v := m.View()
		require.False(t, hasFault("errant", "s1")(v) || hasFault("errant", "s2")(v), "%+v", v.Faults)
		require.True(t, hasFault("errant", "s3")(v))
		time.Sleep(2 * time.Millisecond)
	}
	drained := func(v monitor.View) bool { return slices.Contains(v.Servers[2].State, topology.LabelDrained) }
	until(t, m, 15*time.Second, "its table is named", func(v monitor.View) bool {
		return strings.Contains(faultText(v, "errant"), "UTC and have statements on app.errant")
	})
	require.False(t, drained(m.View()), "no row has changed")
	s3.MustExec(t, "SET STATEMENT gtid_domain_id=7 FOR INSERT INTO app.errant VALUES (1)")
	for _, x := range []running{m, second} {
		v := until(t, x, 30*time.Second, "it gets no new readers", drained)
		require.Regexp(t, `They (include transactions that )?were written .* UTC and changed rows of app\.errant$`, faultText(v, "errant"))
	}
	// The label stays, so the monitors must tell one another whether it is a setting.
	for _, drain := range []string{"on", "off"} {
		accepted(t, m, monitor.Command{Action: monitor.ActDrain, Server: "s3", Value: drain})
		for _, x := range []running{m, second} {
			until(t, x, 15*time.Second, "both follow drain "+drain, func(v monitor.View) bool {
				s := v.Servers[2]
				return drained(v) && s.Drained() == (drain == "on") && s.Avoided == (drain == "off") && len(s.NotFollowing) == 0
			})
		}
	}
	accepted(t, m, monitor.Command{Action: monitor.ActDrain, Server: "s2", Value: "on"})
	for _, x := range []running{m, second} {
		until(t, x, 15*time.Second, "it serves, because no other replica does", func(v monitor.View) bool { return !drained(v) })
	}
	until(t, m, 5*time.Second, "it is the only fault", func(v monitor.View) bool { return len(v.Faults) == 1 })
	require.NoError(t, c.Servers[0].Kill())
	until(t, m, 10*time.Second, "the primary is gone", func(v monitor.View) bool { return v.Operations.Failed })
	require.True(t, hasFault("errant", "s3")(m.View()), "it is still said why it is not promoted")
}

// TestPrimaryLackedWhatAReplicaHas is about a replica that was ahead of its primary and
// is not any more: the server does not ask again by itself.
func TestPrimaryLackedWhatAReplicaHas(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	m := leader(t, configOf(c))
	w := writing(t, c, m)
	require.NoError(t, w.WaitAcked(t.Context(), 50))
	s1, s3 := c.Servers[0], c.Servers[2]
	const write = "SET STATEMENT gtid_domain_id=0, server_id=1, gtid_seq_no=7000000 FOR CREATE DATABASE ahead"
	s3.MustExec(t, "STOP SLAVE", write, "SET GLOBAL gtid_slave_pos='0-1-7000000'", "START SLAVE")
	v := until(t, m, 15*time.Second, "it is said what is in the way", hasFault("not_joined", "s3"))
	require.Contains(t, faultText(v, "not_joined"), "0-1-7000000")
	require.Empty(t, m.Operations())
	s1.MustExec(t, write)
	until(t, m, 15*time.Second, "it replicates again", replicates("s3", "s1"))
	until(t, m, 5*time.Second, "no fault is left", func(v monitor.View) bool { return len(v.Faults) == 0 })
	require.Len(t, m.Operations(), 1)
}

// TestErrantWithoutData takes the runbook's way out for a replica whose own transactions
// changed no data, as those of FLUSH and ANALYZE TABLE.
func TestErrantWithoutData(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		cluster func(t *testing.T) *testdb.Cluster
		forget  func(t *testing.T, primary, replica *testdb.Server, before string)
		state   string
		open    []string
	}{
		"MariaDB": {state: "gtid_binlog_state", cluster: func(t *testing.T) *testdb.Cluster { t.Helper(); return prepared(t, 3) },
			forget: func(t *testing.T, _, replica *testdb.Server, before string) {
				t.Helper()
				replica.MustExec(t, "STOP SLAVE", "RESET MASTER", "SET GLOBAL gtid_binlog_state='"+before+"'", "START SLAVE")
			}},
		"MySQL": {state: "gtid_executed", open: []string{"SET GLOBAL super_read_only=0"}, cluster: func(t *testing.T) *testdb.Cluster { t.Helper(); return preparedMySQL(t, 3) },
			forget: func(t *testing.T, primary, replica *testdb.Server, _ string) {
				t.Helper()
				own := replica.MustQuery(t, "SELECT @@server_uuid")
				conn, err := primary.Root().Connx(t.Context())
				require.NoError(t, err)
				defer func() { _ = conn.Close() }()
				for _, q := range []string{"SET GTID_NEXT='" + own + ":1'", "COMMIT", "SET GTID_NEXT='" + own + ":2'", "COMMIT", "SET GTID_NEXT='AUTOMATIC'"} {
					_, err := conn.ExecContext(t.Context(), q)
					require.NoError(t, err, q)
				}
			}},
	} {
		t.Run(name, func(t *testing.T) {
			c := x.cluster(t)
			s1, s3 := c.Servers[0], c.Servers[2]
			s1.MustExec(t, "CREATE TABLE app.rows (id INT PRIMARY KEY)")
			require.NoError(t, c.WaitSync(t.Context()))
			m := leader(t, configOf(c, slower))
			before := s3.MustQuery(t, "SELECT @@"+x.state)
			accepted(t, m, monitor.Command{Action: monitor.ActPause}) // otherwise the monitor repairs it
			s3.MustExec(t, append(x.open, "ANALYZE TABLE app.rows", "FLUSH TABLES")...)
			until(t, m, 10*time.Second, "it is named", hasFault("errant", "s3"))
			x.forget(t, s1, s3, before)
			accepted(t, m, monitor.Command{Action: monitor.ActResume})
			s1.MustExec(t, "INSERT INTO app.rows VALUES (1)")
			until(t, m, 15*time.Second, "it replicates, and is a candidate", func(v monitor.View) bool {
				return replicates("s3", "s1")(v) && len(v.Faults) == 0 && v.Operations.Rejected["s3"] == ""
			})
			require.NoError(t, c.WaitSync(t.Context()))
			require.NoError(t, s1.Kill())
			until(t, m, 30*time.Second, "another primary is offered", otherThan("s1"))
			until(t, m, 30*time.Second, "both are in the cluster", func(v monitor.View) bool {
				return replicates("s3", "s2")(v) || replicates("s2", "s3")(v)
			})
		})
	}
}
