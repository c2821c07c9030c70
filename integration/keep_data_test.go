package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// The clone plugin would create the tables of other engines empty.
func TestCloneEmptiesNoTable(t *testing.T) {
	t.Parallel()
	suite.Extended(t)
	c := cloneable(t, 3)
	p, rebuild := c.Primary(), monitor.Command{Action: monitor.ActRebuild, Server: "s3", Force: true}
	change := func(statements ...string) {
		p.MustExec(t, statements...)
		require.NoError(t, c.WaitSync(t.Context()))
	}
	change("CREATE TABLE app.search (id INT PRIMARY KEY) ENGINE=MyISAM", "INSERT INTO app.search VALUES (1)",
		"CREATE TABLE app.export (id INT NOT NULL) ENGINE=CSV", "INSERT INTO app.export VALUES (1)",
		"REVOKE SHOW VIEW ON *.* FROM monitor")
	m := patient(t, configOf(c, cloning, func(cfg *monitor.Config) { cfg.Timeout = 5 * time.Second }))
	refusedAs(suite.Safety(t), m, rebuild, "not_innodb", "app/search.MYD") // the monitor has no privilege on the tables

	change("ALTER TABLE app.search ENGINE=InnoDB", "GRANT SHOW VIEW ON *.* TO monitor")
	refusedAs(suite.Safety(t), m, rebuild, "not_innodb", "app.export (CSV)")

	change("REVOKE SHOW VIEW ON *.* FROM monitor")
	supervised(t, c.Servers[2])
	rec := ended(t, m, accepted(t, m, rebuild).ID, 5*time.Minute)
	require.Equal(suite.Safety(t), operation.Failed, rec.Outcome)
	require.Contains(t, rec.Detail, "app.export is not cloned")
	until(suite.Safety(t), m, time.Minute, "s3 stays unused", hasFault("rebuild_unfinished", "s3"))
}
