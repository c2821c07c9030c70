package compat

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

func suspendedOn(server string) func(monitor.View) bool {
	return func(v monitor.View) bool { return fault(v, "semi_sync_suspended", server).Code != "" }
}

// TestServerThatIsAlone lets one version fail a pair over. Only the row "alone" tells the other that semi-sync is suspended.
func TestServerThatIsAlone(t *testing.T) { storedSince(t, "0.11.0", inheritAlone) }

func inheritAlone(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := installOf(t, 2, order[0])
		s1, s2 := c.Servers[0], c.Servers[1]
		first := order[0].Start(t, config)
		output(t, order[0].Ctl(), "wait", "ready", "--server", first.URL, "--timeout", "1m")
		require.NoError(t, s1.Kill())
		await(t, first, "the failover ends", func(v monitor.View) bool {
			return leads(v) && v.Primary.Name == "s2" && v.Operations.Running == nil
		})
		awaitRow(t, "alone", `"s2"`, s2)
		first.Stop()

		second := order[1].Start(t, config)
		await(suite.Safety(t), second, "the other version knows that s2 is alone", suspendedOn("s2"))
		require.NoError(t, s1.Restart(t.Context(), "--read-only"))
		output(t, order[1].Ctl(), "wait", "replica", "s1", "--server", second.URL, "--timeout", "1m")
		awaitRow(t, "alone", "{}", s1, s2)
		await(suite.Safety(t), second, "semi-sync is on again", func(v monitor.View) bool {
			return v.Servers[1].SemiSync != nil && v.Servers[1].SemiSync.Lossless
		})
	})
}

// TestSharedPair requires that neither version keeps the other from letting a server go on alone.
func TestSharedPair(t *testing.T) { withLatest(t, sharePair) }

func sharePair(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		_, config := installOf(t, 2, order[0])
		named := func(name string) string {
			return strings.Replace(config, "\n[cluster.main]\n", "\n[cluster.main]\nmonitor_name = '"+name+"'\n", 1)
		}
		first := order[0].Start(t, named("first"))
		await(t, first, "the first daemon leads", leads)
		second := order[1].Start(t, named("second"))
		await(t, first, "it lists the second daemon", listsPeer("second", false))
		output(t, order[1].Ctl(), "maintenance", "set", "s2", "--server", first.URL, "--timeout", "1m")
		await(t, first, "s1 goes on alone", suspendedOn("s1"))
		await(t, second, "the second daemon shows that", suspendedOn("s1"))
	})
}

// TestAsynchronousPair starts one version on a pair for which the other has stored the choice of prepare --async.
func TestAsynchronousPair(t *testing.T) { storedSince(t, "0.11.0", inheritAsync) }

func inheritAsync(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := installOf(t, 2, order[0], "--async")
		awaitRow(t, "asynchronous", "true", c.Primary())
		d := order[1].Start(t, config)
		v := await(t, d, "the other version is ready", func(v monitor.View) bool { return leads(v) && v.Readiness.Ready })
		for _, f := range v.Faults {
			require.NotEqual(t, "semi_sync_off", f.Code, f.Text)
		}
	})
}
