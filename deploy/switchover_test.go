package deploy

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const switchoverUnit = "systemd/lockstep-switchover@.service"

// switchoverSetting returns the words of a key, which the unit must have exactly once.
func switchoverSetting(t *testing.T, key string) []string {
	t.Helper()
	lines := regexp.MustCompile(`(?m)^`+key+`=(.*)`).FindAllStringSubmatch(readText(t, switchoverUnit), -1)
	require.Len(t, lines, 1, key)
	return strings.Fields(lines[0][1])
}

// The unit stops with the server and with nothing else, and before everything that a switchover needs.
func TestSwitchoverUnitStopsFirst(t *testing.T) {
	servers := []string{"mariadb.service", "mysql.service", "mysqld.service"}
	require.Equal(t, servers, switchoverSetting(t, "PartOf"))
	require.Equal(t, servers, switchoverSetting(t, "WantedBy"), "a start of the server arms the unit again")
	require.Subset(t, switchoverSetting(t, "After"), append(servers, "lockstepd.service", "network-online.target"))
	require.NotRegexp(t, `(?m)^(Requires|Requisite|BindsTo)=`, readText(t, switchoverUnit))
}

// The command gives up and says why before systemd would kill it.
func TestSwitchoverUnitOutlastsItsCommand(t *testing.T) {
	command := switchoverSetting(t, "ExecStop")
	require.Equal(t, "--wait-timeout", command[len(command)-2])
	wait, err := time.ParseDuration(command[len(command)-1])
	require.NoError(t, err)
	limit, err := time.ParseDuration(switchoverSetting(t, "TimeoutStopSec")[0] + "s")
	require.NoError(t, err)
	require.Less(t, wait, limit)
}

// Containers and other supervisors get the unit's command.
func TestStopHooksHaveTheUnitsCommand(t *testing.T) {
	command := strings.TrimPrefix(strings.Join(switchoverSetting(t, "ExecStop"), " "), "-/usr/bin/")
	pattern := "^" + strings.Replace(regexp.QuoteMeta(command), "%i", `\S+`, 1) + "$"
	for _, page := range []string{"../docs/setup/containers.md", "../docs/special/other-systems.md"} {
		hooks := regexp.MustCompile("lockstepctl switchover --from[^'`|\n]*").FindAllString(readText(t, page), -1)
		require.NotEmpty(t, hooks, page)
		for _, hook := range hooks {
			require.Regexp(t, pattern, strings.TrimSpace(hook), page)
		}
	}
}
