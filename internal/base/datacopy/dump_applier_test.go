package datacopy

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

func TestDumpOfReplicaInMidTransaction(t *testing.T) {
	t.Parallel()
	p := newPair(t, "", "--slave-parallel-threads=0")
	// The target is also the donor's primary, since the dump is only read.
	host, port, err := net.SplitHostPort(p.target.Addr())
	require.NoError(t, err)
	const logged = "SELECT @@gtid_binlog_pos"
	p.target.MustExec(t, "RESET MASTER", "CREATE OR REPLACE DATABASE app")
	p.donor.MustExec(t, "RESET MASTER", "CHANGE MASTER TO MASTER_HOST="+sqlquote.Binary(host)+", MASTER_PORT="+port+
		", MASTER_USER='admin', MASTER_PASSWORD='it''s', MASTER_USE_GTID=slave_pos", "START SLAVE")

	for _, tc := range [][2]string{{"MyISAM", "ROW"}, {"MyISAM", "MIXED"}, {"Aria", "ROW"}, {"MEMORY", "MIXED"}, {"InnoDB", "ROW"}} {
		engine, format := tc[0], tc[1]
		t.Run(engine+" "+format, func(t *testing.T) {
			catchUp := func() string {
				at := p.target.MustQuery(t, logged)
				require.Equal(t, "0", p.donor.MustQuery(t, "SELECT MASTER_GTID_WAIT("+sqlquote.Binary(at)+", 20)"))
				return at
			}
			answer(t, p.Target, "CREATE OR REPLACE TABLE app.t (v INT) ENGINE="+engine,
				"CREATE OR REPLACE TABLE app.u (v INT) ENGINE=MyISAM")
			before := catchUp()
			sessionOn(t, p.Donor, "LOCK TABLES app.u READ") // a reader is no obstacle
			// This stops the applier between the row and the commit.
			blocker := sessionOn(t, p.Donor, "LOCK TABLES mysql.gtid_slave_pos READ")
			answer(t, p.Target, "SET binlog_format="+format, "INSERT INTO app.t VALUES (1)")
			const waiting = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='Waiting for table metadata lock'"
			suite.Eventually(t, func(t testing.TB) bool { return p.donor.MustQuery(t, waiting) == "1" },
				20*time.Second, 10*time.Millisecond)

			d, err := emptyDump(p.Job)
			require.NoError(t, err)
			defer d.Close()
			d.Progress = func(_ string, _ float64, text string) {
				if text != "" {
					blocker.close()
					catchUp()
				}
			}
			require.NoError(t, inOrder(t.Context(), d.openTarget, d.read))
			if engine == "InnoDB" {
				require.Empty(suite.Safety(t), d.tables[0].chunks)
				require.Equal(t, before, d.Position.String(), "the dump does not wait for what the snapshot hides")
				return
			}
			require.Len(suite.Safety(t), d.tables[0].chunks, 1)
			require.Equal(suite.Safety(t), p.target.MustQuery(t, logged), d.Position.String(), "the position includes the row")
		})
	}
}
