package deploy

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// allowCalls applies one SystemCallFilter line, with groups as systemd defines them.
func allowCalls(t *testing.T, allowed map[string]bool, names string, allow bool) {
	for name := range strings.FieldsSeq(names) {
		if allowed[name] = allow; strings.HasPrefix(name, "@") {
			allowCalls(t, allowed, shell(t, "systemd-analyze syscall-filter %s | sed '1d;/#/d'", name), allow)
		}
	}
}

// TestVirtualAddressDropIn runs the hook as an ordinary user with the capabilities of the unit and its drop-in,
// and compares the hook's system calls and socket families with what they allow.
func TestVirtualAddressDropIn(t *testing.T) {
	lacks(t, "ip", "arping", "unshare", "setpriv", "systemd-analyze", "strace")
	allowed, last := map[string]bool{}, map[string]string{}
	for line := range strings.SplitSeq(shell(t, "cat systemd/lockstepd.service systemd/virtual-address.conf"), "\n") {
		key, value, _ := strings.Cut(line, "=")
		last[key] = value
		if names, denied := strings.CutPrefix(value, "~"); key == "SystemCallFilter" || key == "RestrictAddressFamilies" {
			allowCalls(t, allowed, names, !denied)
		}
	}
	require.Equal(t, "no", last["PrivateUsers"])

	caps := strings.ToLower(strings.NewReplacer("CAP_", "+", " ", ",").Replace(last["AmbientCapabilities"]))
	trace := filepath.Join(t.TempDir(), "trace")
	require.Equal(t, "192.0.2.100/24 is on eth0", shell(t, `unshare --net sh -ec '
		ip link add eth0 type veth peer name peer; ip link set eth0 up; ip link set peer up
		LOCKSTEP_PRIMARY_NAME=s1 strace -f -o %s setpriv --reuid 65534 --no-new-privs --inh-caps %s --ambient-caps %[2]s \
			/bin/sh -s s1 192.0.2.100/24 eth0 <hooks/virtual-address.sh'`, trace, caps))
	_, hook, found := strings.Cut(shell(t, "cat %s", trace), `execve("/bin/sh"`)
	require.True(t, found)
	require.Contains(t, hook, "AF_PACKET")
	for _, call := range regexp.MustCompile(`(?m)^\d+ +(?:socket\()?(\w+)[(,]`).FindAllStringSubmatch(hook, -1) {
		require.True(t, allowed[call[1]], "the unit forbids %s", call[1])
	}
}
