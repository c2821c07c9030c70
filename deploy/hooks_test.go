package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// lacks skips a test where programs are missing, or the rights; in CI that is a failure.
func lacks(t *testing.T, programs ...string) {
	t.Helper()
	suite.Extended(t)
	why := ""
	if os.Getuid() != 0 {
		why = "root is needed"
	}
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			why = p + " is not installed: make programs"
		}
	}
	if why != "" {
		require.Empty(t, os.Getenv("CI"), why)
		t.Skip("SKIPPED: " + why)
	}
}

func shell(t *testing.T, format string, args ...any) string {
	t.Helper()
	out, err := exec.Command("sh", "-c", fmt.Sprintf(format, args...)).CombinedOutput()
	require.NoError(t, err, "%s: %s", fmt.Sprintf(format, args...), out)
	return strings.TrimSpace(string(out))
}

// lasting asks until a command has an outcome.
func lasting(t *testing.T, command, want string) {
	t.Helper()
	got := ""
	require.Eventually(t, func() bool {
		out, _ := exec.Command("sh", "-c", command).CombinedOutput()
		got = strings.TrimSpace(string(out))
		return got == want
	}, time.Minute, 50*time.Millisecond, "%s", command)
	require.Equal(t, want, got)
}

// TestVirtualAddress moves an address between two hosts, as seen from a third one that
// remembers where it was.
func TestVirtualAddress(t *testing.T) {
	lacks(t, "ip", "arping", "ping")
	tag := strconv.Itoa(os.Getpid())
	host := func(n int) string { return "lsva" + tag + "-" + strconv.Itoa(n) }
	t.Cleanup(func() {
		for n := range 4 {
			_ = exec.Command("ip", "netns", "delete", host(n)).Run()
		}
	})
	shell(t, "ip netns add %s && ip -n %[1]s link add br0 type bridge && ip -n %[1]s link set br0 up", host(0))
	for n := 1; n <= 3; n++ {
		shell(t, "ip netns add %s && ip -n %[1]s link add eth0 type veth peer name p%d netns %s && ip -n %[3]s link set p%[2]d master br0 up && ip -n %[1]s link set eth0 up && ip -n %[1]s address add 192.0.2.%[2]d/24 dev eth0 && ip -n %[1]s address add 2001:db8::%[2]d/64 dev eth0 nodad && ip netns exec %[1]s sh -c 'cd /proc/sys/net/ipv6/conf/eth0 && echo 1 >ndisc_notify && echo 0 >accept_dad'", host(n), n, host(0))
	}
	script, err := filepath.Abs("hooks/virtual-address.sh")
	require.NoError(t, err)
	// told runs the hook of host n, whose server is sN, as the daemon does.
	told := func(n int, primary, address string) string {
		return shell(t, "ip netns exec %s env LOCKSTEP_EVENT=primary_changed LOCKSTEP_PRIMARY_NAME=%s %s s%d %s eth0", host(n), primary, script, n, address)
	}
	for _, c := range []struct{ address, bare string }{
		{"192.0.2.100/24", "192.0.2.100"}, {"2001:db8::100/64", "2001:db8::100"},
	} {
		ask := fmt.Sprintf("ip netns exec %s ping -n -q -c 1 -W 3 %s >/dev/null && echo reached; ip -n %[1]s neigh show %[2]s | grep -o 'lladdr [^ ]*'", host(3), c.bare)
		mac := func(n int) string {
			return "reached\nlladdr " + shell(t, "ip -n %s -br link show eth0 | awk '{print $3}'", host(n))
		}
		require.Equal(t, c.address+" is on eth0", told(1, "s1", c.address))
		require.Empty(t, told(2, "s1", c.address))
		lasting(t, ask, mac(1))
		require.Empty(t, told(1, "s1", c.address), "it is told again")
		require.Equal(t, c.address+" is no longer on eth0", told(1, "s2", c.address))
		require.Equal(t, c.address+" is on eth0", told(2, "s2", c.address))
		require.Equal(t, mac(2), shell(t, "%s", ask), "the neighbour has been told: it does not go by what it remembers")
		require.Equal(t, c.address+" is no longer on eth0", told(2, "", c.address), "no primary")
		require.NotContains(t, shell(t, "%s; true", ask), "reached")
	}
}

// TestDNS changes a zone of a real name server.
func TestDNS(t *testing.T) {
	lacks(t, "named", "nsupdate", "dig", "tsig-keygen")
	dir, port := t.TempDir(), testdb.FreePort(t)
	shell(t, "tsig-keygen -a hmac-sha256 lockstep >%s/key && chmod 600 %[1]s/key", dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "named.conf"), fmt.Appendf(nil, `
include "%[1]s/key";
options { directory "%[1]s"; listen-on port %[2]d { 127.0.0.1; }; listen-on-v6 { none; }; pid-file none; session-keyfile none; recursion no; };
controls { };
zone "db.example" { type primary; file "db.example"; update-policy { grant lockstep name primary.db.example. A AAAA CNAME; }; };
`, dir, port), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "db.example"), []byte("$TTL 60\n@ SOA ns hostmaster 1 60 60 60 1\n@ NS ns\nns A 127.0.0.1\n"), 0o600))
	named := exec.Command("named", "-g", "-c", filepath.Join(dir, "named.conf"))
	require.NoError(t, named.Start())
	defer func() { _ = named.Process.Kill(); _ = named.Wait() }()
	ask := func(kind string) string {
		return fmt.Sprintf("dig +short +tries=1 +time=2 -p %d @127.0.0.1 primary.db.example %s", port, kind)
	}
	lasting(t, fmt.Sprintf("dig +short +tries=1 +time=1 -p %d @127.0.0.1 ns.db.example", port), "127.0.0.1")

	script, err := filepath.Abs("hooks/dns.sh")
	require.NoError(t, err)
	// told runs the hook as the daemon does, with little else in its environment.
	told := func(address string) {
		shell(t, "env -i PATH=\"$PATH\" LOCKSTEP_EVENT=primary_changed LOCKSTEP_PRIMARY_ADDRESS='%s' %s primary.db.example db.example 5 127.0.0.1:%d %s/key", address, script, port, dir)
	}
	told("192.0.2.1:3306")
	lasting(t, ask("A"), "192.0.2.1")
	told("[2001:db8::2]:3307")
	lasting(t, ask("AAAA"), "2001:db8::2")
	lasting(t, ask("A"), "")
	told("db3.db.example:3306")
	lasting(t, ask("CNAME"), "db3.db.example.")
	told("")
	lasting(t, ask("CNAME"), "")
	told("192.0.2.1:3306")
	lasting(t, ask("A"), "192.0.2.1")
	out, err := exec.Command("sh", "-c", "LOCKSTEP_PRIMARY_ADDRESS=192.0.2.9:3306 "+script+" ns.db.example db.example 5 127.0.0.1:"+strconv.Itoa(port)+" "+filepath.Join(dir, "key")).CombinedOutput()
	require.Error(t, err, "the key is for one name only")
	require.Contains(t, string(out), "REFUSED")
}
