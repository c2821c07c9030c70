package backend

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestStandingOf(t *testing.T) {
	t.Parallel()
	monitor, anonymous := account{"u", "%", true}, account{"", "localhost", false}
	impostor := standing{anonymous: "localhost", incapable: true}
	for name, x := range map[string]struct {
		host     string
		accounts []account
		want     standing
	}{
		"application":                {"10.0.0.1:5", []account{{"u", "%", false}, {"root", "%", true}}, standing{incapable: true}},
		"monitor":                    {"10.0.0.1:5", []account{monitor}, standing{}},
		"capable from another host":  {"10.0.0.1:5", []account{{"u", "%", false}, {"u", "10.%", true}}, standing{}},
		"dropped account":            {"localhost", []account{anonymous}, standing{}},
		"anonymous over the socket":  {"localhost", []account{monitor, anonymous, {"u", "127.0.0.1", true}}, impostor},
		"anonymous over TCP":         {"localhost:5", []account{monitor, anonymous}, impostor},
		"anonymous for another host": {"10.0.0.1:5", []account{monitor, anonymous}, standing{}},
		"own account for the host":   {"localhost", []account{{"u", "LOCALHOST", true}, anonymous}, standing{}},
		"own account by address":     {"localhost:5", []account{{"u", "127.0.0.1", true}, anonymous}, standing{}},
		"own account by netmask":     {"localhost:5", []account{{"u", "127.0.0.0/255.0.0.0", true}, anonymous}, standing{}},
		"anonymous proxy account":    {"10.0.0.1:5", []account{{"u", "other", false}, {"", "%", true}}, standing{}},
	} {
		require.Equal(t, x.want, standingOf(locks.Holder{User: "u", Host: x.host}, x.accounts), name)
	}
}

func TestEvictable(t *testing.T) {
	t.Parallel()
	incapable := standing{incapable: true}
	require.True(t, lockUser{waits: true}.evictable(standing{}))
	require.True(t, lockUser{holds: true}.evictable(incapable))
	require.False(t, lockUser{holds: true}.evictable(standing{}))
	require.False(t, lockUser{holds: true, marked: true}.evictable(incapable))
	require.False(t, lockUser{holds: true, committing: true}.evictable(incapable))
	require.False(t, lockUser{}.evictable(incapable))
}

func TestWaitsFor(t *testing.T) {
	t.Parallel()
	names := locks.Names{Server: "a.b", Primary: "p"}
	for statement, want := range map[string]bool{
		"DO GET_LOCK('a.b', 100)": true, `select get_lock ( "p",0.5)`: true, "DO GET_LOCK('p',-1)": true,
		"SELECT GET_LOCK('a.b', 0)": false, "SELECT @lockstep_got:=GET_LOCK('p',0) AS got, 1": false,
		"DO GET_LOCK('axb', 5)": false, "DO GET_LOCK('pp', 5)": false, "DO GET_LOCK('P', 5)": false,
	} {
		require.Equal(t, want, waitsFor(names, topology.MariaDB).MatchString(statement), statement)
	}
	require.True(t, waitsFor(names, topology.MySQL).MatchString("DO GET_LOCK('P', 5)"))
}
