package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// directConfig writes a configuration for a test cluster.
func directConfig(t *testing.T, c *testdb.Cluster, password string) string {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "[cluster.main]\nuser = %q\npassword = %q\n", testdb.MonitorUser, password)
	for i, s := range c.Servers {
		fmt.Fprintf(&b, "[[cluster.main.server]]\nname = \"s%d\"\naddress = %q\n", i+1, s.Addr())
	}
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o600))
	return path
}

func TestDirectShowsHolders(t *testing.T) {
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{})
	path := directConfig(t, c, testdb.MonitorPassword)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	ctl := func(args ...string) (int, string, string) {
		var out, errs bytes.Buffer
		code := run(ctx, append(args, "--direct", "--config", path), nil, &out, &errs)
		return code, out.String(), errs.String()
	}
	code, _, errs := ctl("primary")
	require.Equal(t, exitNoPrimary, code, errs)
	require.Contains(t, errs, "no primary is published")

	root, err := c.Servers[0].Root().Conn(ctx)
	require.NoError(t, err)
	defer func() { require.NoError(t, root.Close()) }()
	_, err = root.ExecContext(ctx, "DO GET_LOCK('maxscale_mariadbmonitor',0)")
	require.NoError(t, err)
	code, out, errs := ctl("list", "servers")
	require.Equal(t, exitOK, code, errs)
	require.Contains(t, out, "root@localhost")
	require.Contains(t, out, "not trusted")

	code, out, _ = ctl("explain")
	require.Equal(t, exitOK, code)
	require.Contains(t, out, "KILL ")
	// A server notices a closed connection a moment after the client has closed it.
	suite.Eventually(t, func(t testing.TB) bool {
		return c.Servers[1].MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'monitor'") == "0"
	}, time.Minute, 10*time.Millisecond, "no connection may stay")
}

func TestCheckNamesFaults(t *testing.T) {
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{})
	check := func(path string) (int, string) {
		var out, errs bytes.Buffer
		code := run(t.Context(), []string{"check", "--config", path}, nil, &out, &errs)
		return code, out.String() + errs.String()
	}
	code, out := check(directConfig(t, c, testdb.MonitorPassword))
	require.Equal(t, exitOK, code, out)
	code, out = check(directConfig(t, c, "wrong"))
	require.Equal(t, exitError, code)
	require.Contains(t, out, "access denied")
	require.Contains(t, out, "check user")
}

func TestGrants(t *testing.T) {
	var out, errs bytes.Buffer
	require.Equal(t, exitOK, run(t.Context(), []string{"grants", "--for", "10.11", "--account", "m@'10.%'"}, nil, &out, &errs), errs.String())
	require.Contains(t, out.String(), "GRANT SLAVE MONITOR, PROCESS ON *.* TO m@'10.%';")
	out.Reset()
	require.Equal(t, exitOK, run(t.Context(), []string{"grants", "--for", "10.5"}, nil, &out, &errs), errs.String())
	require.Contains(t, out.String(), "SLAVE MONITOR", "its newest release asks for that")
	require.Equal(t, exitUsage, run(t.Context(), []string{"grants", "--for", "x"}, nil, &out, &errs))
	require.Equal(t, exitUsage, run(t.Context(), []string{"--direct", "primary"}, nil, &out, &errs))
}

func TestGrantsForMySQL(t *testing.T) {
	printed := func(args ...string) string {
		var out, errs strings.Builder
		require.Equal(t, exitOK, run(t.Context(), append([]string{"grants"}, args...), nil, &out, &errs), errs.String())
		return out.String()
	}
	text := printed("--for", "9.7", "--operate", "--account", "m@'10.%'")
	require.Contains(t, text, "GRANT REPLICATION CLIENT, PROCESS, REPLICATION_SLAVE_ADMIN, SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN, "+
		"SYSTEM_USER, RELOAD, REPLICATION SLAVE, EVENT, SET_ANY_DEFINER, ALLOW_NONEXISTENT_DEFINER, SHOW VIEW ON *.* TO m@'10.%';\n")
	require.Contains(t, text, "GRANT SELECT ON performance_schema.replication_connection_status TO m@'10.%';\n")
	require.Contains(t, text, "GRANT SELECT ON performance_schema.metadata_locks TO m@'10.%';\n")
	require.Contains(t, printed("--for", "8.0", "--operate"), "SET_USER_ID")
	require.Contains(t, printed("--for", "mysql-8.4"), "SHOW REPLICA STATUS")
	require.NotContains(t, printed("--for", "10.11"), "performance_schema")
	for _, version := range []string{"26.7", "26.10.0", "27.1.0-commercial", "MySQL-26.7", "mysql-10.11"} {
		require.Contains(t, printed("--for", version, "--operate"), "CONNECTION_ADMIN", version)
	}
	for _, version := range []string{"13.1", "mariadb-11.8", "MariaDB-26.7", "26.7.1-MariaDB-log"} {
		require.Contains(t, printed("--for", version, "--operate"), "SLAVE MONITOR", version)
	}
	for _, bad := range [][]string{{"--for", "5.7"}, {"--for", "8.0.15"}, {"--for", "mariadb-8.4"}, {"--for", "9.7", "--disks"}} {
		var out, errs strings.Builder
		require.Equal(t, exitUsage, run(t.Context(), append([]string{"grants"}, bad...), nil, &out, &errs), bad)
	}
}

// TestCheckBeforeAnyMonitorRuns compares the servers' settings though nobody has published
// a primary.
func TestCheckBeforeAnyMonitorRuns(t *testing.T) {
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{})
	c.Servers[1].MustExec(t, "SET GLOBAL max_connections=20")
	path := directConfig(t, c, testdb.MonitorPassword)
	var out, errs bytes.Buffer
	require.Equal(t, exitError, run(t.Context(), []string{"check", "--config", path}, nil, &out, &errs))
	require.Contains(t, out.String(), "note     no primary is published: no other monitor holds a server lock; as far as this one can see, s1 is writable")
	require.Contains(t, out.String(), "FAULT    the settings of s2 differ from those of the primary s1: max_connections is 20, not 1")
	require.Contains(t, errs.String(), "there are faults: 1")
}

// TestDirectFollowsAPrimary: the primary that a monitor has published is shown at the first call.
func TestDirectFollowsAPrimary(t *testing.T) {
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{})
	path := directConfig(t, c, testdb.MonitorPassword)
	file, err := config.Load(path, os.LookupEnv)
	require.NoError(t, err)
	cfg, err := wiring.Config(file.Clusters[0], version)
	require.NoError(t, err)
	m, err := monitor.New(cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	defer func() { cancel(); require.NoError(t, <-done) }()
	require.Eventually(t, func() bool { _, _, ok := m.Primary(); return ok }, time.Minute, 10*time.Millisecond)
	var out, errs bytes.Buffer
	require.Equal(t, exitOK, run(ctx, []string{"primary", "--direct", "--config", path}, nil, &out, &errs), errs.String())
	require.Contains(suite.Safety(t), out.String(), c.Servers[0].Addr())
}

// lockstepctl finds this fault itself, after the monitor has diagnosed its view.
func TestDirectExplainsItsOwnFaults(t *testing.T) {
	s := testdb.New(t, testdb.Options{})
	s.MustExec(t, "CREATE USER lockstep IDENTIFIED BY '...'", "GRANT ALL ON *.* TO lockstep")
	server := "server=[{name='s1', address='" + s.Addr() + "'}]"
	file := privateFile(t, "[cluster.main]\nuser='lockstep'\npassword='...'\ninterval='100ms'\n"+server)
	r := ctl(t, "explain", "--direct", "--config", file, "-o", "json")
	var e struct{ Diagnoses []monitor.Diagnosis }
	require.NoError(t, json.Unmarshal([]byte(r.stdout), &e), r.stderr)
	require.Contains(t, fmt.Sprint(e.Diagnoses), "has the placeholder password")
}
