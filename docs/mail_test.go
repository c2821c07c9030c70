package docs

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// The life test runs the first of these hooks.
func TestNotifyingHooksHaveTheSameEvents(t *testing.T) {
	for _, file := range []string{
		"setup/monitoring.md", "../deploy/ansible/roles/lockstep/defaults/main.yml", "../examples/config/two-sites.toml",
	} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		lists := regexp.MustCompile(`\bevents = \[[^\]]*]`).FindAllString(string(text), -1)
		require.NotEmpty(t, lists, file)
		for _, list := range lists {
			require.Equal(t, `events = ["alarm", "all_clear", "failover_done", "failover_failed"]`, list, file)
		}
		require.NotContains(t, string(text), "only_primary_monitor = true", file)
	}
}
