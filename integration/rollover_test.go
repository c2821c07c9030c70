package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestMillionthBinaryLog(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	c := semiSync(t, 2)
	p, replica := c.Servers[0], c.Servers[1]
	if p.MySQL() {
		t.Skip("the tested versions of MySQL compare the names correctly")
	}
	replica.MustExec(t, "STOP SLAVE", "RESET MASTER", "SET GLOBAL gtid_slave_pos=''")
	p.MustExec(t, "RESET MASTER TO 999999")
	replica.MustExec(t, "START SLAVE")
	p.MustExec(t, "CREATE TABLE app.rollover (id SERIAL)", "FLUSH LOCAL BINARY LOGS")

	m := start(t, configOf(c, operating))
	v := until(t, m, time.Minute, "the rollover is found", hasFault("binlog_rollover", "s1"))
	require.False(t, v.Servers[0].SemiSync.Lossless)

	const write = "INSERT INTO app.rollover () VALUES ()"
	p.MustExec(t, write, "SET GLOBAL rpl_semi_sync_master_enabled=0", "SET GLOBAL rpl_semi_sync_master_enabled=1")
	until(t, m, time.Minute, "commits wait again, and the old log is gone", func(v monitor.View) bool {
		p.MustExec(t, write, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
		return v.Servers[0].SemiSync.Lossless && faultText(v, "binlog_rollover") == ""
	})
}
