package attach

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestPlaceholderNeverStopsAPromotion(t *testing.T) {
	t.Parallel()
	s := newScanned(t, "--gtid-strict-mode", "--rpl-semi-sync-master-timeout=100000000")
	s.MustExec(t, "RESET MASTER", "SET GLOBAL gtid_binlog_state='0-9-500,7-9-3'", "SET GLOBAL gtid_slave_pos='0-9-500,7-9-5'",
		"SET GLOBAL read_only=1")
	id := func(seq uint64) gtid.GTID { return gtid.GTID{Domain: 7, Server: 9, Seq: seq} }
	send := func(before string, p Placeholder) []string {
		const session = ";SELECT @@server_id, @@gtid_domain_id, @@gtid_seq_no, @@lock_wait_timeout;"
		answer := s.batch(t, before+session+p.Statement()+session)
		require.Equal(suite.Safety(t), answer[0], answer[len(answer)-1])
		return PlaceholderFailures(answer)
	}
	refused := func(before string, p Placeholder, why string) {
		t.Helper()
		failures := send(before, p)
		require.Len(t, failures, 1)
		require.Contains(t, failures[0], why)
	}
	due := Placeholder{ID: id(5), After: id(3)}
	refused("DO 0", Placeholder{ID: id(6), After: id(3)}, "position has changed")
	refused("USE app", due, "session")
	refused("SET GLOBAL rpl_semi_sync_master_enabled=1", due, "acknowledgement")
	s.MustExec(t, "SET GLOBAL rpl_semi_sync_master_enabled=0")

	backup, err := s.db.Conn(t.Context())
	require.NoError(t, err)
	defer backup.Close()
	_, err = backup.ExecContext(t.Context(), "FLUSH TABLES WITH READ LOCK")
	require.NoError(t, err)
	refused("DO 0", due, "Lock wait timeout")
	_, err = backup.ExecContext(t.Context(), "UNLOCK TABLES")
	require.NoError(t, err)

	require.Empty(t, send("DO 0", due))
	refused("DO 0", due, "position has changed")
	require.Equal(suite.Safety(t), "0-9-500,7-9-5", s.MustQuery(t, "SELECT @@gtid_binlog_pos"))
	events := s.batch(t, "SHOW BINLOG EVENTS")[0]
	require.Equal(t, noEffect, events.Row(len(events.Rows)-1).String("Info"))
}
