package prepare

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func (c *scene) pair() *scene {
	c.s, c.cfg.Servers = c.s[:2], c.cfg.Servers[:2]
	return c.votes(config.QuorumMajorityOfRunning)
}

func (c *scene) votes(quorum string) *scene {
	c.cfg.Quorum, c.cfg.Operations.AutoFailover = quorum, true
	for i := range c.cfg.Servers {
		c.cfg.Servers[i].Votes = 1
	}
	return c
}

func (c *scene) witnessS3() *scene {
	s := &c.s[2]
	s.Witness, s.Maintenance, s.Replication, s.Contents = true, true, nil, &Contents{}
	return c.votes(config.QuorumMajorityOfAll)
}

func (c *scene) delayedS3() *scene {
	c.s[2].Replication[0].Delay = 60
	return c.votes(config.QuorumMajorityOfAll)
}

// lossless is a cluster as prepare leaves it, as far as semi-sync goes.
func (c *scene) lossless() *scene {
	c.acknowledgedByS2().s[0].SemiSync = lossless(&c.s[0])
	c.s[0].Recorded = statetable.Row{Version: 4,
		Value: `{"server":"s1","on":true,"timeout_ms":2592000000,"wait_point":"AFTER_SYNC","wait_no_replica":true}`}
	c.s[1].Replication[0].UsesGTID = true
	c.s[1].ReplicaStatus = &sqlrows.Table{Columns: []string{"Connect_Retry"}, Rows: [][]*string{{new("1")}}}
	return c
}

func (c *scene) suspended() *scene {
	s := &c.lossless().s[0]
	s.SemiSync.PrimaryOn, s.Variables["rpl_semi_sync_master_enabled"], s.Alone.Server = false, "OFF", "s1"
	return c
}

func (c *scene) remembersAsync() *scene {
	c.s[1].Async = statetable.Async{Number: 6, Chosen: true}
	return c
}

func TestPair(t *testing.T) {
	const (
		on       = `s1> SET GLOBAL rpl_semi_sync_master_enabled=ON`
		off      = `s1> SET GLOBAL rpl_semi_sync_master_enabled=OFF`
		touched  = `rpl_semi_sync`
		remember = `'asynchronous', 'true'`
		dropIn   = `init_rpl_role = SLAVE`
	)
	for name, test := range map[string]struct {
		change     func(*scene)
		has, lacks string
	}{
		"two votes": {func(c *scene) { c.pair() },
			"recover PRIMARY.*" + dropIn + ".*" + on + ".*until 1 semi", "commits hang|'asynchronous"},
		"MySQL": {func(c *scene) { c.pair().mySQL("8.4.0") },
			"semisync_source.so.*relay_log_recovery = ON.*s1> SET GLOBAL rpl_semi_sync_source_enabled=ON", "left as it is"},
		"a witness":        {func(c *scene) { c.witnessS3() }, "go on alone.*" + on, "recover|s3> [^\n]*" + touched},
		"manual failovers": {func(c *scene) { c.witnessS3().cfg.Operations.AutoFailover = false }, "recover PRIMARY.*" + on, "go on alone"},
		"a delayed replica": {func(c *scene) { c.delayedS3() },
			`go on alone.*"server":"s3","text":[^}]*slave_enabled = OFF.*` + on, "recover PRIMARY|s3> [^\n]*slave_enabled"},
		"a delayed replica stops acknowledging": {
			func(c *scene) {
				s := &c.delayedS3().s[2]
				s.Acknowledges, s.SemiSync.ReplicaOn, s.Variables["rpl_semi_sync_slave_enabled"] = true, true, "ON"
				s.Replication[0].UsesGTID = true
				s.ReplicaStatus = &sqlrows.Table{Columns: []string{"Connect_Retry"}, Rows: [][]*string{{new("1")}}}
			},
			"s3> SET GLOBAL rpl_semi_sync_slave_enabled=OFF.*s3> START SLAVE '';.*" + on, "left as it is"},
		"commits rely on a delayed replica": {
			func(c *scene) {
				c.delayedS3().lossless().s[2].Acknowledges, c.s[2].SemiSync.ReplicaOn = true, true
				c.s[1].Acknowledges = false
			},
			"needs 2 direct", "slave_enabled=OFF"},
		"a delayed replica acknowledges beside the other": {
			func(c *scene) {
				s := &c.delayedS3().lossless().s[2]
				s.Acknowledges, s.SemiSync.ReplicaOn, s.Variables["rpl_semi_sync_slave_enabled"] = true, true, "ON"
				s.Replication[0].UsesGTID = true
				s.ReplicaStatus = &sqlrows.Table{Columns: []string{"Connect_Retry"}, Rows: [][]*string{{new("1")}}}
			},
			"s3> SET GLOBAL rpl_semi_sync_slave_enabled=OFF", "needs 2 direct"},
		"below the delayed replica": {func(c *scene) { c.delayedS3().s[1].Replication = from(3) }, "needs 2 direct", on},
		"wait": {func(c *scene) { c.pair().cfg.Operations.NoAcknowledger = operation.NoAcknowledgerWait },
			"commits wait whenever the other server is down.*" + on, "Writes continue"},

		"trusted_lock_users": {func(c *scene) { c.pair().cfg.TrustedLockUsers = []string{"maxscale"} }, "Stop MaxScale", touched},
		"foreign holder":     {func(c *scene) { c.pair().s[0].ForeignHolder = true }, "Stop MaxScale", touched},
		"no state table": {func(c *scene) { c.pair().cfg.Operations.StateSchema = config.NoStateSchema },
			"Set state_schema", touched},
		"maintenance": {func(c *scene) { c.pair().s[1].Maintenance = true }, "s2 is in maintenance. Without", touched},
		"the same site": {
			func(c *scene) {
				for i := range c.witnessS3().crossSite().s {
					c.cfg.Servers[i].Site = c.s[i].Site
				}
			},
			"in the site of s1", touched},

		"alone": {func(c *scene) { c.pair().suspended() },
			dropIn + ".*s1 confirms commits alone", on + "|'semi-sync'|A commit waits u"},
		"alone, in maintenance": {func(c *scene) { c.pair().suspended().s[1].Maintenance = true }, dropIn, on + "|'semi-sync'"},
		"TLS without a monitor": {func(c *scene) { c.needsTLS().lossless().pair() },
			"lacks the replication_tls.*unless lockstepd", "s2> CHANGE"},
		"TLS": {func(c *scene) { c.needsTLS().lossless().pair().s[0].Monitored = true },
			`Commits wait while s2 reconnects.*s2> STOP SLAVE '' IO_THREAD;\ns2> -- wait until it has applied.*MASTER_SSL=1`,
			"until 2 semi"},
		"lossless without GTIDs": {func(c *scene) { c.pair().lossless().s[1].Replication[0].UsesGTID = false }, "left alone", "s2> CHANGE"},

		"--async": {func(c *scene) { c.pair().options.Async = true },
			"--async=false.*s2> [^\n]*" + remember + ".*s1> [^\n]*" + remember, touched},
		"--async of three": {func(c *scene) { c.options.Async = true }, "left as it is", remember},
		"--async by MaxScale": {func(c *scene) { c.pair().lossless().options.Async, c.cfg.Passive = true, true },
			"as it is", remember + "|" + off},
		"remembered":          {func(c *scene) { c.pair().remembersAsync() }, "--async=false", touched + "|'asynchronous"},
		"remembered by three": {func(c *scene) { c.remembersAsync() }, "--async=false", touched},
		"--async=false": {func(c *scene) { c.pair().remembersAsync().options.EndAsync = true },
			`'asynchronous 7', 'false',.*` + on, "stays"},
		"turned on by hand": {func(c *scene) { c.pair().remembersAsync().lossless() }, dropIn + `.*'asynchronous 7', 'false'`, off},
		"the way out": {func(c *scene) { c.pair().lossless().options.Async = true },
			"no longer wait.*" + remember + ".*" + off + `.*"on":false[^\n]*, 5,`, dropIn},
		"the way out, interrupted": {func(c *scene) { c.pair().remembersAsync().suspended().s[0].Alone.Server = "" }, `"on":false`, on},
		"no way out while alone": {func(c *scene) { c.pair().suspended().options.Async = true },
			"no effect while s1", remember + "|'semi-sync'"},
		"another tool's semi-sync": {func(c *scene) { c.pair().lossless().options.Async, c.s[0].Recorded.Value = true, "" },
			"as it is", off},
	} {
		t.Run(name, func(t *testing.T) {
			c := stock()
			test.change(c)
			text := c.planText(t)
			require.Regexp(t, "(?s)"+test.has, text)
			require.NotRegexp(t, test.lacks, text)
		})
	}
}

func TestNewPairStatesThePrice(t *testing.T) {
	c := apart().pair()
	plan, err := NewPlan(c.cfg, c.s, c.options)
	require.NoError(t, err)
	require.Contains(t, strings.Join(plan.Impact, " "), "recover PRIMARY")
	require.Contains(t, plan.DropIns[0].Text, "rpl_semi_sync_slave_enabled = ON")
}

func TestThirdServerOfAPairAcknowledges(t *testing.T) {
	c := stock().lossless()
	n := Newcomer{Facts: c.s[2]}
	n.Promotion, n.ReplicaStatus = topology.MustNot, &sqlrows.Table{}
	plan, err := NewJoinPlan(c.cfg, n, c.s[0].Server, serversOf(c.s[:2]), c.options)
	require.NoError(t, err)
	require.Contains(t, plan.DropIns[0].Text, "rpl_semi_sync_slave_enabled = ON")
}
