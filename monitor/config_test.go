package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestConfigThatCannotWork: what would only show when the primary has died is refused at once.
func TestConfigThatCannotWork(t *testing.T) {
	t.Parallel()
	good := func() Config {
		return Config{Quorum: election.MajorityOfAll, Servers: []ServerConfig{{Name: "s1", Address: "a:1"}, {Name: "s2", Address: "b:1", Promotion: topology.MustNot}},
			Policy: operation.Policy{AutoFailover: true, AutoRejoin: true, FenceOnLostMajority: true, ReplicationUser: "repl"}}
	}
	_, err := New(good())
	require.NoError(t, err)
	for want, change := range map[string]func(*Config){
		"no servers: give at least one":                      func(c *Config) { c.Servers = nil },
		`two servers have the name "s1"`:                     func(c *Config) { c.Servers[1].Name = "s1" },
		"servers s1 and s2 have the same address a:1":        func(c *Config) { c.Servers[1].Address = "a:1" },
		`server s2: address "b" is not host:port`:            func(c *Config) { c.Servers[1].Address = "b" },
		"no server has a vote":                               func(c *Config) { c.Servers[0].NoVote, c.Servers[1].NoVote = true, true },
		`server s2: promotion is "must-not": it must be`:     func(c *Config) { c.Servers[1].Promotion = "must-not" },
		"policy: AutoFailover needs ReplicationUser":         func(c *Config) { c.Policy.ReplicationUser = "" },
		"policy: FenceOnLostMajority needs quorum majority_": func(c *Config) { c.Quorum = election.MajorityOfRunning },
	} {
		c := good()
		change(&c)
		_, err := New(c)
		require.ErrorContains(t, err, want)
	}
}

func TestAnotherFlavorNeedsARestart(t *testing.T) {
	t.Parallel()
	c := Config{Servers: []ServerConfig{{Name: "s1", Address: "a:1"}}}
	m, err := New(c)
	require.NoError(t, err)
	require.NoError(t, m.Reconfigure(c))
	c.Flavor = topology.MySQL
	require.ErrorIs(t, m.Reconfigure(c), ErrNeedsRestart)
}
