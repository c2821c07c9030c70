package monitor

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func goodConfig() Config {
	return Config{Quorum: election.MajorityOfAll,
		Servers: []ServerConfig{{Name: "s1", Address: "a:1"}, {Name: "s2", Address: "b:1", Promotion: topology.MustNot}},
		Policy:  operation.Policy{AutoFailover: true, AutoRejoin: true, FenceOnLostMajority: true, ReplicationUser: "repl"}}
}

// TestConfigThatCannotWork: what would only show when the primary has died is refused at once.
func TestConfigThatCannotWork(t *testing.T) {
	t.Parallel()
	running, err := New(goodConfig())
	require.NoError(t, err)
	stored, err := New(goodConfig())
	require.NoError(t, err)
	stored.watcher.List.Version = 1
	for want, change := range map[string]func(*Config){
		"Servers: the cluster has no server":                             func(c *Config) { c.Servers = nil },
		"Servers[1].Name: the server has no name":                        func(c *Config) { c.Servers[1].Name = "" },
		"Servers[1].Name (s1): another server of this cluster has":       func(c *Config) { c.Servers[1].Name = "s1" },
		"Servers[1].Address (s2): this is also the address of server s1": func(c *Config) { c.Servers[1].Address = "a:1" },
		"Servers[1].Address (s2): this is not host:port":                 func(c *Config) { c.Servers[1].Address = "b" },
		"from this address: set PrivateAddress":                          func(c *Config) { c.Servers[1].Address = "unix:/b" },
		"Quorum: no server of this cluster has a vote": func(c *Config) {
			c.Servers[0].NoVote, c.Servers = true, c.Servers[:1]
		},
		`Servers[1].Promotion (s2): invalid value "must-not"`:         func(c *Config) { c.Servers[1].Promotion = "must-not" },
		"replication account: set Policy.ReplicationUser":             func(c *Config) { c.Policy.ReplicationUser = "" },
		"set Quorum = election.MajorityOfAll, or remove this setting": func(c *Config) { c.Quorum = election.MajorityOfRunning },
		"ClusterID: invalid name":                                     func(c *Config) { c.ClusterID = "a b" },
		"ClusterKey: a key needs":                                     func(c *Config) { c.ClusterKey = "0123456789abcdefg" },
		"saved first: set Policy.SalvageDir":                          func(c *Config) { c.Policy.AutoFlashback = true },
	} {
		c := goodConfig()
		change(&c)
		_, err := New(c)
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, running.Reconfigure(c), want)
		if slices.Equal(c.Servers, goodConfig().Servers) {
			require.ErrorContains(t, stored.Reconfigure(c), want)
		}
	}
}

func TestDataSourceNameIsNotRepeated(t *testing.T) {
	t.Parallel()
	for _, dsn := range []string{"u:hunter22@tcp(a:1)/", "u:hunter22@a", "u:hunter22@/db", "mysql://u:hunter22@a:1"} {
		for _, s := range []ServerConfig{{Address: dsn}, {Name: dsn, Address: dsn}, {Name: "s", Address: "a:1", PrivateAddress: dsn}} {
			_, err := New(Config{Servers: []ServerConfig{s, s}, Policy: operation.Policy{CrossSiteSemiSync: true}})
			require.Error(t, err)
			require.NotContains(t, err.Error(), "hunter22")

			s.Name = "s"
			c, shown := Config{Servers: []ServerConfig{s}}, ""
			if _, err := New(c); err != nil {
				shown = err.Error()
			} else {
				var view []byte
				found := warnings(t, c, func(m *Monitor) { view, _ = json.Marshal(m.View()) })
				shown = fmt.Sprint(found, string(view))
			}
			require.Contains(t, shown, "not a data source name")
			require.NotContains(t, shown, "hunter22")
		}
	}
}

// warnings runs a monitor that reaches no server, calls meanwhile, and returns its config_warning events.
func warnings(t *testing.T, c Config, meanwhile func(*Monitor)) (messages []string) {
	t.Helper()
	var log bytes.Buffer
	nowhere := func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	synctest.Test(t, func(t *testing.T) {
		m, err := New(c, WithLogger(zerolog.New(&log)), WithDialer(nowhere))
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		time.AfterFunc(time.Millisecond, func() { meanwhile(m) })
		require.NoError(t, m.Run(ctx))
	})
	for text := range bytes.Lines(log.Bytes()) {
		var line struct{ Event, Message string }
		require.NoError(t, json.Unmarshal(text, &line))
		if line.Event == "config_warning" {
			messages = append(messages, line.Message)
		}
	}
	return messages
}

// TestConfigThatHasWorkedOnlyWarns: the file refuses all of these, and programs have run with them.
func TestConfigThatHasWorkedOnlyWarns(t *testing.T) {
	t.Parallel()
	sites := func(a, b string) func(*Config) {
		return func(c *Config) { c.Policy.CrossSiteSemiSync, c.Servers[0].Site, c.Servers[1].Site = true, a, b }
	}
	require.Empty(t, warnings(t, goodConfig(), func(*Monitor) {}))
	for want, change := range map[string]func(*Config){
		"Interval: 50ms is out of range":          func(c *Config) { c.Interval = 50 * time.Millisecond },
		"Policy.FailoverTimeout: 500ms":           func(c *Config) { c.Policy.FailoverTimeout = 500 * time.Millisecond },
		"Policy.SilentPrimaryDelay: -1ns":         func(c *Config) { c.Policy.SilentPrimaryDelay = -1 },
		"Policy.SwitchoverTimeout: -1s":           func(c *Config) { c.Policy.SwitchoverTimeout = -time.Second },
		"Policy.RebuildTimeout: 3.6µs":            func(c *Config) { c.Policy.RebuildTimeout = 3600 },
		"Policy.FailoverTimeout: 30ns":            func(c *Config) { c.Policy.FailoverTimeout, c.Policy.AutoFailover = 30, false },
		`invalid value "Async"`:                   func(c *Config) { c.Policy.NoAcknowledger = "Async" },
		"Policy.HealInterval: 1m0s":               func(c *Config) { c.Policy.HealInterval = time.Minute },
		`Policy.RelayLog: invalid value "WAIT"`:   func(c *Config) { c.Policy.RelayLog = "WAIT" },
		`Policy.RelayLog: invalid value "skip"`:   func(c *Config) { c.Policy.RelayLog, c.Passive = "skip", true },
		"Policy.WriteProbe: database.table":       func(c *Config) { c.Policy.WriteProbe = "my-db.probe" },
		"Policy.StateSchema: invalid":             func(c *Config) { c.Policy.StateSchema = "my-db" },
		"Policy.MinFreeDisk: out of range":        func(c *Config) { c.Policy.MinFreeDisk = 95 },
		"Policy.DrainOnLowDisk: disk monitoring":  func(c *Config) { c.Policy.DrainOnLowDisk = true },
		`Policy.MayDiffer: the setting "sqlmode"`: func(c *Config) { c.Policy.MayDiffer = []string{"sqlmode"} },
		"Policy.FenceCommand: the program cannot": func(c *Config) { c.Policy.FenceCommand = []string{"/no/such/program"} },
		"Policy.ReplicationTLSOptions of server s1": func(c *Config) {
			c.Policy.ReplicationTLSOptions = map[string]topology.ReplicationTLS{"s1": {CA: "a\nb"}}
		},
		"ClusterKey: the key has fewer":           func(c *Config) { c.ClusterID, c.ClusterKey = "id", "too-short-key" },
		"Servers[0].Name (a:1): invalid name":     func(c *Config) { c.Servers[0].Name = "a:1" },
		"Servers[0].Address (s1): the port":       func(c *Config) { c.Servers[0].Address = "a:mysql" },
		"Servers[0].PrivateAddress (s1): this is": func(c *Config) { c.Servers[0].PrivateAddress = "a" },
		"the server s2 has no site":               sites("east", ""),
		"all servers are in one site":             sites("east", "east"),

		"Quorum: invalid value":                         func(c *Config) { c.Quorum, c.Policy.FenceOnLostMajority = 7, false },
		"Flavor: invalid value":                         func(c *Config) { c.Flavor = 7 },
		`"skip", so the monitor uses "wait"`:            func(c *Config) { c.Policy.RelayLog = "skip" },
		`Policy.NoAcknowledger: invalid value "none"`:   func(c *Config) { c.Policy.NoAcknowledger = "none" },
		"Policy.WriteProbe: database.table is expected": func(c *Config) { c.Policy.WriteProbe = "heartbeat" },
		"Policy.FailoverTimeout: 90ns is out of range":  func(c *Config) { c.Policy.FailoverTimeout = 90 },
		"without a unit counts nanoseconds":             func(c *Config) { c.Policy.FailoverTimeout = 3600 },
		"the server s1 has no site":                     func(c *Config) { c.Policy.CrossSiteSemiSync = true },
		"Servers[0].Address (s1): this is not":          func(c *Config) { c.Servers[0].Address = "a:" },
	} {
		c := goodConfig()
		change(&c)
		found := warnings(t, c, func(*Monitor) {})
		require.Len(t, found, 1, want)
		require.Contains(t, found[0], want)
		m, err := New(c)
		require.NoError(t, err)
		require.NoError(t, m.Reconfigure(c))
	}
}

func TestUnusableSalvageDirIsLogged(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	c := goodConfig()
	c.Policy.SalvageDir = filepath.Join(file, "first")
	found := warnings(t, c, func(m *Monitor) {
		c.Policy.SalvageDir = filepath.Join(file, "second")
		require.NoError(t, m.Reconfigure(c))
	})
	require.Len(t, found, 2)
	require.Regexp(t, "^Policy.SalvageDir: .*first cannot be written: not a directory", found[0])
	require.Contains(t, found[1], "second cannot be written")
}

// A list that other monitors follow is never rejected for the sake of this monitor's policy.
func TestStoredListNeedNotSuitThePolicy(t *testing.T) {
	t.Parallel()
	c := goodConfig()
	c.Policy.CrossSiteSemiSync, c.Servers[0].Site, c.Servers[1].Site = true, "east", "west"
	setup := watch.Setup{Given: c}
	require.NoError(t, setup.CheckList(members.List{Version: 2, Servers: []members.Member{{Name: "s3", Address: "c:1", Votes: 1}}}))
}

func TestReconfigureNeedsNoServersBesideAStoredList(t *testing.T) {
	t.Parallel()
	c := goodConfig()
	m, err := New(c)
	require.NoError(t, err)
	m.watcher.List.Version, c.Servers = 1, nil
	require.NoError(t, m.Reconfigure(c))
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
