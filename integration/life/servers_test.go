package life

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const adminPassword = "Adm1n-secret"

// installNew installs a server under a name that has not been used.
func (l *life) installNew() *testdb.Server {
	l.named++
	return l.install("s"+strconv.Itoa(l.named), 0)
}

// install starts an empty server that has only an administrator's account. As with packages, every server_id is 1.
func (l *life) install(name string, port int) *testdb.Server {
	include := l.path(name + ".d")
	require.NoError(l.t, os.Mkdir(include, 0o700))
	s, err := testdb.Start(l.t.Context(), testdb.Options{
		Name: name, Port: port, ServerID: 1, Version: l.version, Backend: testdb.BackendProcess,
		Dir: l.path(name), IncludeDir: include, NoAccounts: true,
		ExtraArgs: []string{"--performance-schema=ON"},
		Prefix:    []string{"env", "MYSQLD_PARENT_PID=" + strconv.Itoa(os.Getpid())}, // MySQL then expects a supervisor
	})
	require.NoError(l.t, err)
	l.servers = append(l.servers, s)
	s.Root().SetMaxIdleConns(0) // a rebuild refuses a server that has clients
	s.MustExec(l.t, "CREATE USER admin IDENTIFIED BY '"+adminPassword+"'", "GRANT ALL ON *.* TO admin WITH GRANT OPTION")
	return s
}

// discard kills a server, and deletes everything but its error log.
func (l *life) discard(s *testdb.Server) {
	l.servers = slices.DeleteFunc(l.servers, func(other *testdb.Server) bool { return other == s })
	l.appendLog(s.Name(), l.read(s.Name()+"/error.log"))
	require.NoError(l.t, s.Close())
	require.NoError(l.t, os.RemoveAll(l.path(s.Name()+".d")))
}

// aYearOfLogs is the number of binary logs that 5 GB a day fill in a year, at 64 MiB each.
const aYearOfLogs = 30_000

// restartAged restarts a running server, and gives its binary log a high number if a copy has reset that.
// A server that starts numbers its log after the highest file in the directory.
func (l *life) restartAged(s *testdb.Server) {
	if s == l.witness { // it needs no binary log
		l.restart(s)
		return
	}
	base := s.MustQuery(l.t, "SELECT @@log_bin_basename")
	placeholder := fmt.Sprintf("%s.%06d", base, aYearOfLogs)
	logs, err := filepath.Glob(base + ".[0-9]*")
	require.NoError(l.t, err)
	if slices.Max(logs) >= placeholder {
		l.restart(s)
		return
	}
	require.NoError(l.t, os.WriteFile(placeholder, nil, 0o600))
	l.restart(s)
	require.NoError(l.t, os.Remove(placeholder))
	require.FileExists(l.t, fmt.Sprintf("%s.%06d", base, aYearOfLogs+1))
}

func (l *life) restart(s *testdb.Server) { require.NoError(l.t, s.Restart(l.t.Context())) }

func (l *life) server(name string) *testdb.Server {
	i := slices.IndexFunc(l.servers, func(s *testdb.Server) bool { return s.Name() == name })
	require.NotEqual(l.t, -1, i, "there is no server %q", name)
	return l.servers[i]
}

// members are the servers and the witness.
func (l *life) members() []*testdb.Server {
	if l.witness == nil {
		return slices.Clone(l.servers)
	}
	return append(slices.Clone(l.servers), l.witness)
}

// size is the number of servers with which the life has begun, without the witness.
func (l *life) size() int {
	if l.layout == "" {
		return 3
	}
	return 2
}

func (l *life) replicas() []*testdb.Server {
	return slices.DeleteFunc(slices.Clone(l.servers), func(s *testdb.Server) bool { return s == l.primary })
}

func (l *life) pick(servers []*testdb.Server) *testdb.Server {
	return servers[l.random.IntN(len(servers))]
}

// anOlderServer is any server but the newest, so that successive changes of members affect different servers.
func (l *life) anOlderServer() *testdb.Server { return l.pick(l.servers[:len(l.servers)-1]) }
