package integration

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/test/tracetest"
)

const (
	// mark is in the values on both sides of a quote and a newline.
	mark        = "customer4711"
	markedValue = mark + `''\n` + mark
	cutError    = "Duplicate entry [...]"
)

// TestRowValuesReachNoOutput: s2 stops at a row event. s3, whose messages are in French, stops at a statement that collides with
// an errant transaction. Then the primary dies, and a forced failover fails.
func TestRowValuesReachNoOutput(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		s1, s2, s3 := c.Servers[0], c.Servers[1], c.Servers[2]
		s1.MustExec(t, "CREATE TABLE app.users (mail VARCHAR(80) PRIMARY KEY)",
			"CREATE USER admin IDENTIFIED BY 'admin-secret'", "GRANT ALL ON *.* TO admin WITH GRANT OPTION")
		require.NoError(t, c.WaitSync(t.Context()))
		s3.MustExec(t, "SET GLOBAL lc_messages='fr_FR'", "STOP REPLICA SQL_THREAD", "START REPLICA SQL_THREAD")
		d := startRecorded(t, c)
		d.says(t, "OK", "status")

		insert := func(s *testdb.Server, settings, suffix string) {
			before, after := []string{"SET " + settings}, []string{"SET sql_log_bin=1, binlog_format='ROW'"}
			switch {
			case s != s1 && s.MySQL():
				before, after = append(before, "SET GLOBAL super_read_only=0"), append(after, "SET GLOBAL super_read_only=1")
			case s == s3: // in the primary's domain, error 1950 would come first
				before, after = append(before, "SET gtid_domain_id=7"), append(after, "SET gtid_domain_id=0")
			}
			s.MustExec(t, slices.Concat(before, []string{"INSERT INTO app.users VALUES ('" + markedValue + suffix + "')"}, after)...)
		}
		insert(s3, "binlog_format='STATEMENT'", "1")
		insert(s2, "sql_log_bin=0", "2")
		insert(s1, "binlog_format='STATEMENT'", "1")
		insert(s1, "binlog_format='ROW'", "2")
		d.says(t, "on table app.users; "+cutError+" for key", "show", "server", "s2")
		d.says(t, cutError+"; statement: INSERT INTO app.users VALUES [...], Error_code: 1062", "show", "server", "s3")
		for _, s := range []*testdb.Server{s2, s3} {
			require.Contains(t, s.LogTail(200), mark, "the message sends the operator to the error log")
		}

		// shows looks for the mark in an output, and for a text which proves that the error has got there.
		shows := func(name, output, proof string) {
			t.Helper()
			require.NotContains(suite.Safety(t), output, mark, name)
			require.Contains(t, output, proof, name)
		}
		command := func(proof string, args ...string) {
			t.Helper()
			stdout, stderr, _ := d.ctl(t, args...)
			shows(strings.Join(args, " "), stdout+stderr, proof)
		}
		direct := func(proof string, args ...string) {
			t.Helper()
			r := binaries.Run(t, binaries.Current(t).Ctl(), append(args, "--config", d.config)...)
			shows(strings.Join(args, " "), r.Stdout+r.Stderr, proof)
		}
		command(cutError, "status")
		command(cutError, "explain")
		command(cutError, "explain", "--verbose")
		command(cutError, "list", "servers", "-o", "json")
		command(cutError, "show", "servers")
		command(cutError, "switchover", "s2", "--yes")
		shows("API", d.get(t, "/v1/clusters", ""), cutError)
		shows("the page's stream", d.get(t, "/v1/clusters/test/events", "data:"), cutError)
		shows("metrics", d.get(t, "/metrics", ""), "not_replicating")
		shows("health check", d.get(t, "/replica?server=s2", ""), "s2")
		password := filepath.Join(d.dir, "admin.password")
		require.NoError(t, os.WriteFile(password, []byte("admin-secret"), 0o600))
		direct("s2", "prepare", "--user", "admin", "--password-file", password)
		direct("s2", "check")

		d.awaitIn(t, "hook", "replication_stopped")
		s3.MustExec(t, "STOP REPLICA", "RESET REPLICA ALL")
		suite.Eventually(t, func(t testing.TB) bool {
			r := binaries.Run(t, binaries.Current(t).Ctl(), "rejoin", "s3", "--server", d.url)
			require.NotContains(suite.Safety(t), r.Stdout+r.Stderr, mark)
			return strings.Contains(r.Stderr, `"INSERT INTO app.users VALUES [...]"`)
		}, time.Minute, 100*time.Millisecond, "the refusal describes the errant transaction")

		require.NoError(t, s1.Kill())
		direct("s2 cannot apply its relay log", "recover", "s2", "--dry-run", "--force")
		d.says(t, "Down", "show", "server", "s1")
		command(cutError, "failover", "s2", "--yes", "--force")
		command(cutError, "history", "-o", "json")
		shows("operations", d.get(t, "/v1/clusters/test/operations", ""), cutError)
		d.awaitIn(t, "traces", cutError)
		d.kill(t)
		for _, name := range []string{"log", "hook", "traces"} {
			shows(name, d.file(t, name), cutError)
		}
	})
}

// recorded is a daemon whose log, hook input and traces are files in its directory.
type recorded struct{ *programs }

func startRecorded(t *testing.T, c *testdb.Cluster) recorded {
	t.Helper()
	listen, dir := testdb.FreeAddr(t), t.TempDir()
	d := recorded{&programs{dir: dir, config: filepath.Join(dir, "lockstep.toml"), url: "http://" + listen}}
	traces, err := os.Create(filepath.Join(dir, "traces"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = traces.Close() })
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		sent, err := tracetest.Sent(r)
		_, _ = fmt.Fprintln(traces, sent, err) // the test misses what is not written
	}))
	t.Cleanup(collector.Close)
	hook := filepath.Join(dir, "hook")
	require.NoError(t, os.WriteFile(hook, nil, 0o600))

	cfg := configOf(c)
	text := fmt.Sprintf(`log_level = "trace"
http.listen = %q
tracing.endpoint = %q
[[hook]]
name = "all"
command = ["/bin/sh", "-c", "cat >>\"$0\"", %q]
[cluster.test]
user = %q
password = %q
replication_user = %q
replication_password = %q
cluster_id = %q
cluster_key = %q
keep_connections = [%q]
auto_failover = true
failover_timeout = "5s"
interval = "400ms"
timeout = "3s"
`, listen, collector.URL, hook, testdb.MonitorUser, testdb.MonitorPassword, testdb.ReplUser, testdb.ReplPassword,
		cfg.ClusterID, cfg.ClusterKey, testdb.RootUser)
	for i, s := range c.Servers {
		text += fmt.Sprintf("[[cluster.test.server]]\nname = %q\naddress = %q\n", serverName(i), s.Addr())
	}
	require.NoError(t, os.WriteFile(d.config, []byte(text), 0o600))
	t.Cleanup(func() { d.kill(t) })
	d.start(t)
	return d
}

func (d recorded) file(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(d.dir, name))
	require.NoError(t, err)
	return string(text)
}

func (d recorded) awaitIn(t *testing.T, name, text string) {
	t.Helper()
	has := func(t testing.TB) bool { return strings.Contains(d.file(t, name), text) }
	suite.Eventually(t, has, 2*time.Minute, 50*time.Millisecond, name+" has "+text)
}

// get returns the body of a route whatever its status. If last is not empty, the first line that begins with it ends the body.
func (d recorded) get(t *testing.T, path, last string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, d.url+path, nil)
	require.NoError(t, err)
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()
	var body strings.Builder
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadString('\n')
		if body.WriteString(line); err != nil || last != "" && strings.HasPrefix(line, last) {
			return body.String()
		}
	}
}
