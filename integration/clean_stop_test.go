package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	advice "github.com/lockstep-ha/lockstep/internal/app/check"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestCleanlyStoppedPrimaryWithMyISAMReturns(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	old := c.Primary()
	old.MustExec(t, "CREATE TABLE app.search (id INT) ENGINE=MyISAM", "INSERT INTO app.search VALUES (1)",
		"CREATE TABLE app.unused (id INT) ENGINE=MyISAM")
	if !old.MySQL() {
		old.MustExec(t, "CREATE TABLE app.aria ENGINE=Aria SELECT 1 AS id")
	}
	require.NoError(t, c.WaitSync(t.Context()))
	m := patient(t, configOf(c))
	require.NoError(t, old.Stop(t.Context()))
	next := until(t, m, 20*time.Second, "the failover", otherThan("s1")).Primary.Name
	require.NoError(t, old.Restart(t.Context()))
	until(t, m, 20*time.Second, "s1 rejoins", replicates("s1", next))
}

// MySQL keeps its replicas for eight seconds after it has turned the monitor away.
func TestMonitorKeepsItsLocksDuringAShutdown(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	c := preparedMySQL(t, 3)
	m := patient(t, configOf(c, at(0, 0)))
	stopped := make(chan error, 1)
	go func() { stopped <- c.Primary().Stop(t.Context()) }()
	v := until(t, m, 20*time.Second, "the failover", func(v monitor.View) bool {
		return otherThan("s1")(v) || v.Monitor.Role != election.Primary
	})
	require.NoError(t, <-stopped)
	require.Equal(t, election.Primary, v.Monitor.Role)
}

func TestPrepareAndCheckPrintTheConversionOfMyISAMTables(t *testing.T) {
	t.Parallel()
	c := prepared(t, 2)
	c.Primary().MustExec(t, "CREATE TABLE app.`a``b.é's` (id INT) ENGINE=MyISAM ROW_FORMAT=FIXED",
		"CREATE TABLE app.a (id INT) ENGINE=InnoDB")
	c.Primary().MustExec(t, "CREATE TABLE app.b (id INT) "+map[bool]string{
		false: "ENGINE=Aria TRANSACTIONAL=1 ROW_FORMAT=PAGE PAGE_CHECKSUM=1", true: "ENGINE=MyISAM"}[c.Primary().MySQL()])
	for i := range 10 {
		c.Primary().MustExec(t, fmt.Sprintf("CREATE TABLE app.t%d (id INT NOT NULL) ENGINE=CSV", i))
	}
	written := configOf(c)
	cfg := initConfig(t, written.Servers)
	cfg.ID, cfg.Key = written.ClusterID, config.Secret(written.ClusterKey) // prepare refuses the servers of another cluster
	statements := func() (found []string) {
		require.NoError(t, c.WaitSync(t.Context()))
		warnings, notes, err := advice.Advise(t.Context(), cfg, monitor.View{}, time.Minute)
		require.NoError(t, err)
		require.NotContains(t, fmt.Sprint(warnings), "MyISAM")
		servers, err := prepare.NewCluster(cfg, prepare.Access{Timeout: time.Minute})
		require.NoError(t, err)
		facts, err := servers.Gather(t.Context())
		require.NoError(t, err)
		plan, err := prepare.NewPlan(cfg, facts, prepare.Options{})
		require.NoError(t, err)
		for _, note := range notes {
			if strings.HasPrefix(note, "ALTER TABLE") {
				found = append(found, note)
			}
		}
		require.Subset(t, plan.Notes, found)
		require.Equal(t, len(found) > 0, strings.Contains(fmt.Sprint(plan.Notes), "will need an operator"))
		require.Equal(t, len(found) == 10, strings.Contains(fmt.Sprint(notes), "there are more such tables"))
		return found
	}
	for _, want := range []int{10, 2, 0} {
		found := statements()
		require.Len(t, found, want)
		c.Primary().MustExec(t, found...)
	}
}
