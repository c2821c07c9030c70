package suite

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The test runs itself as a child process, once for each part of each suite.
func TestEachTestRunsOnce(t *testing.T) {
	const childEnv = "SUITE_TEST_CHILD"
	if os.Getenv(childEnv) != "" {
		t.Run("slow-not", func(*testing.T) {})
		t.Run("slow", func(t *testing.T) { Extended(t) })
		t.Run("a|b (c", func(t *testing.T) { Extended(t) })
		t.Run("server", func(t *testing.T) { Servers(t) })
		t.Run("slow server", func(t *testing.T) { Extended(t); Servers(t) })
		t.Run("server, then slow", func(t *testing.T) { Servers(t); Extended(t) })
		return
	}
	passed := func(pattern, deferred, servers string) (names []string) {
		cmd := exec.Command(os.Args[0], "-test.v", "-test.run", pattern)
		cmd.Env = append(os.Environ(), childEnv+"=1", deferredEnv+"="+deferred, serversEnv+"="+servers)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, string(out))
		for _, m := range regexp.MustCompile(`PASS: \w+/(\S+)`).FindAllStringSubmatch(string(out), -1) {
			names = append(names, m[1])
		}
		return names
	}
	listed := func(list string) string {
		text, err := os.ReadFile(list)
		require.NoError(t, err)
		var patterns []string
		for line := range strings.Lines(string(text)) {
			patterns = append(patterns, strings.Split(line, "\t")[1])
		}
		return strings.Join(patterns, "|")
	}
	dir := t.TempDir()
	deferred, core, extended := filepath.Join(dir, "deferred"), filepath.Join(dir, "core"), filepath.Join(dir, "extended")
	require.Equal(t, []string{"slow-not"}, passed(t.Name(), deferred, core))
	require.Equal(t, []string{"server"}, passed(listed(core), deferred, ""))
	require.Equal(t, []string{"slow", "a|b_(c"}, passed(listed(deferred), "", extended))
	require.Equal(t, []string{"slow_server", "server,_then_slow"}, passed(listed(extended), "", ""))
}
