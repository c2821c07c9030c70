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

// The test runs itself as a child process, once for each suite.
func TestEachTestRunsInOneSuite(t *testing.T) {
	const childEnv = "SUITE_TEST_CHILD"
	if os.Getenv(childEnv) != "" {
		t.Run("slow-not", func(*testing.T) {})
		t.Run("slow", func(t *testing.T) { Extended(t) })
		t.Run("a|b (c", func(t *testing.T) { Extended(t) })
		return
	}
	passed := func(list, pattern string) (names []string) {
		cmd := exec.Command(os.Args[0], "-test.v", "-test.run", pattern)
		cmd.Env = append(os.Environ(), childEnv+"=1", deferredEnv+"="+list)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, string(out))
		for _, m := range regexp.MustCompile(`PASS: \w+/(\S+)`).FindAllStringSubmatch(string(out), -1) {
			names = append(names, m[1])
		}
		return names
	}
	list := filepath.Join(t.TempDir(), "deferred")
	require.Equal(t, []string{"slow-not"}, passed(list, t.Name()))
	text, err := os.ReadFile(list)
	require.NoError(t, err)
	patterns := strings.Fields(strings.ReplaceAll(string(text), packageDir+"\t", ""))
	require.Equal(t, []string{"slow", "a|b_(c"}, passed("", strings.Join(patterns, "|")))
}
