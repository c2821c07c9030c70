package accounts

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestJudge(t *testing.T) {
	t.Parallel()
	const yes, no, unknown, mask = topology.Yes, topology.No, topology.Unknown, "10.0.0.0/255.0.0.0"
	for name, x := range map[string]struct {
		hosts, anonymous string
		// flaw is that of the first host.
		flaw Flaw
		want topology.Tri
	}{
		"covered":                                {"10.%", "", 0, yes},
		"uncovered":                              {"10.9.%", "", 0, no},
		"a flawed account wins":                  {"10.0.0.2 %", "", NoPrivilege, no},
		"a flawed account loses":                 {"% 10.%", "", Locked, yes},
		"a tie":                                  {"10.0.% 10.%", "", Locked, unknown},
		"a doubt":                                {"%", "", UnknownPassword, unknown},
		"a doubt beside a defect":                {"%", "", UnknownPassword | NeedsTLS, no},
		"an anonymous account wins":              {"%", "10.%", 0, no},
		"but not for the same host":              {"10.%", "10.%", 0, yes},
		"an anonymous netmask":                   {"10.%", mask, 0, unknown},
		"a netmask beside an anonymous wildcard": {mask, "10.%", 0, unknown},
	} {
		u := User{Name: "repl", Hosts: strings.Fields(x.hosts), Anonymous: strings.Fields(x.anonymous)}
		u.Flaws = map[string]Flaw{u.Hosts[0]: x.flaw}
		v := u.Judge(Peer{IPs: []string{"10.0.0.2"}}, false)
		require.Equal(t, x.want, v.Works, name)
		require.Equal(t, x.want == yes, v.Reason == "", name)
		require.Equal(t, x.want == no, v.Remedy != "", name)
	}
}

func TestNamesInTheProcessList(t *testing.T) {
	t.Parallel()
	list := sqlrows.Table{Columns: []string{"USER", "HOST"},
		Rows: [][]*string{{new("old"), new("db2:4000")}, {new("old"), new("db3:4000")}}}
	readers := ParseReaders(&list, func(name string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(map[string]string{"db2": "10.0.0.2", "db3": "203.0.113.3"}[name])}, nil
	})
	all := []Follower{{Name: "s2", User: "old", Hosts: []string{"10.0.0.2"}}, {Name: "s3", User: "old", Hosts: []string{"10.0.0.3"}}}
	require.Equal(t, []Peer{{Name: "db2", IPs: []string{"10.0.0.2"}}}, all[0].Locate(readers, all).Peers)
	require.Equal(t, []Peer{{Name: "db3"}}, all[1].Locate(readers, all).Peers, "the monitor has another view of that name")
}
