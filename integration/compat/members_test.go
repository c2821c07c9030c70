package compat

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// hasVoters holds for a view with a primary and exactly these servers, each with a vote.
func hasVoters(names ...string) func(monitor.View) bool {
	return func(v monitor.View) bool {
		return v.Primary != nil && slices.EqualFunc(v.Servers, names, func(s monitor.ServerView, name string) bool { return s.Name == name && s.Votes == 1 })
	}
}

// TestEarlierServerList starts the working tree on the list that a release has stored. The file keeps naming s1 to s3.
func TestEarlierServerList(t *testing.T) { storedByEarlier(t, "0.3.0", inheritServerList) }

func inheritServerList(t *testing.T, p pair) {
	c, config := newClusterOf(t, 4, "", p.released)
	if c.Primary().MySQL() {
		t.Skip("root cannot log in over TCP to the MySQL servers of the tests")
	}
	first := p.released.Start(t, config)
	await(t, first, "the release leads", leads)
	output(t, p.released.Ctl(), "server", "add", "s4", "--address", c.Servers[3].Addr(),
		"-u", testdb.RootUser, "--no-defaults", "--password=", "--config", first.Config, "--timeout", "1m")
	await(t, first, "the release has the stored list", hasVoters("s1", "s2", "s3", "s4"))
	first.Stop()

	second := p.current.Start(t, config)
	await(t, second, "the working tree leads with the stored list", func(v monitor.View) bool {
		return leads(v) && hasVoters("s1", "s2", "s3", "s4")(v)
	})
	output(t, p.current.Ctl(), "server", "remove", "s2", "--config", second.Config, "--timeout", "1m")
	await(t, second, "it changes the release's list", hasVoters("s1", "s3", "s4"))
}

// TestStoredServerList lets one version store the list and the other change it. The files keep naming s1 to s3.
func TestStoredServerList(t *testing.T) { withLatest(t, shareServerList) }

func shareServerList(t *testing.T, p pair) {
	p.eachOrder(t, func(t *testing.T, order [2]binaries.Tree) {
		c, config := newClusterOf(t, 4, "", p.released)
		if c.Primary().MySQL() {
			t.Skip("root cannot log in over TCP to the MySQL servers of the tests")
		}
		start := func(i int) *binaries.Daemon {
			return order[i].Start(t, with(config, `monitor_name = "`+[]string{"first", "second"}[i]+`"`))
		}
		first := start(0)
		await(t, first, "the first daemon leads", leads)
		second := start(1)
		await(t, first, "it lists the second daemon", listsPeer("second", false))
		server := func(i int, args ...string) string {
			return output(t, order[i].Ctl(), slices.Concat([]string{"server"}, args, []string{"--config", first.Config, "--timeout", "1m"})...)
		}
		requireList := func(names ...string) {
			for i, d := range []*binaries.Daemon{first, second} {
				await(t, d, "the daemon has the stored list", hasVoters(names...))
				require.Equal(t, names, captures(`(?m)^name = "(s\d)"`, server(i, "list")))
			}
		}

		server(0, "add", "s4", "--address", c.Servers[3].Addr(), "-u", testdb.RootUser, "--no-defaults", "--password=")
		requireList("s1", "s2", "s3", "s4")

		first.Stop()
		await(t, second, "the second daemon takes over", leads)
		first = start(0)
		await(t, second, "it lists the first daemon", listsPeer("first", false))
		requireList("s1", "s2", "s3", "s4")
		server(1, "remove", "s2")
		requireList("s1", "s3", "s4")

		// A daemon that starts alone has only the table to learn from. Without s1 and s2, its file has no majority.
		first.Stop()
		second.Stop()
		require.NoError(t, c.Servers[1].Kill())
		first = start(0)
		await(t, first, "it leads with the list of the other version", func(v monitor.View) bool { return leads(v) && hasVoters("s1", "s3", "s4")(v) })
		second = start(1)
		await(suite.Safety(t), second, "the second daemon follows", follows("s1"))
		require.NoError(t, c.Primary().Kill())
		v := await(t, first, "it fails over", func(v monitor.View) bool { return leads(v) && v.Primary.Name != "s1" })
		await(suite.Safety(t), second, "the second daemon follows the failover", follows(v.Primary.Name))
	})
}
