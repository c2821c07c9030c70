package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

func privateFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestStatusLineHasNoSeparator(t *testing.T) {
	v := well(t)
	v.Faults = []monitor.FaultView{{Code: "x", Text: "Duplicate entry 'a|b'"}}
	require.Contains(t, ctl(t, "status", "--server", daemon(t, v)).stdout, "Duplicate entry 'a/b'")
}

func TestInitFromMaxScale(t *testing.T) {
	path := privateFile(t, "[a]\ntype=server\naddress=a\n[m]\ntype=monitor\nmodule=mariadbmon\nservers=a\nuser=u\npassword=hunter2\nscript=/x")
	r := ctl(t, "init", "--maxscale", path, "--secrets", t.TempDir(), "--cluster", "shop")
	require.Contains(t, r.stderr, "[m] script was not carried over: use a [[hook]]")
	require.NotContains(t, r.stdout+r.stderr, "hunter2")
	f, err := config.Parse("x.toml", []byte(r.stdout), nil)
	require.NoError(t, err)
	require.Equal(t, []string{"shop", "hunter2"}, []string{f.Clusters[0].Name, f.Clusters[0].Password.Reveal()})
	require.Equal(t, exitUsage, ctl(t, "init", "--maxscale", path, "--user", "u").code)
	require.Equal(t, exitUsage, ctl(t, "init", "--maxscale", path, "--remote", t.TempDir()).code)
	require.Contains(t, ctl(t, "check", "--config", path).stderr, "init --maxscale")
}

func TestFilesOfInitMoveTogether(t *testing.T) {
	path := privateFile(t, "[a]\ntype=server\naddress=a\n[m]\ntype=monitor\nmodule=mariadbmon\nservers=a\nuser=u\npassword=hunter2")
	for _, tc := range []struct {
		secrets, output string
		movable         bool
	}{{".", "l.toml", true}, {"sub", "l.toml", true}, {"sub", "sub/l.toml", true}, {".", "sub/l.toml", false}} {
		home := filepath.Join(t.TempDir(), "a$$b")
		require.NoError(t, os.MkdirAll(home+"/sub", 0o700))
		t.Chdir(home)
		out, err := os.Create(tc.output)
		require.NoError(t, err)
		require.Equal(t, exitOK, run(t.Context(), []string{"init", "--maxscale", path, "--secrets", tc.secrets}, nil, out, io.Discard))
		require.NoError(t, out.Close())
		if tc.movable {
			require.NoError(t, os.Rename(home, home+"2"))
			home += "2"
		}
		f, err := config.Load(filepath.Join(home, tc.output), nil)
		require.NoError(t, err, tc)
		require.Equal(t, "hunter2", f.Clusters[0].Password.Reveal())
	}
}

func TestPlaceholderPassword(t *testing.T) {
	for name, options := range map[string]testdb.Options{"MariaDB": {}, "MySQL": {Version: testdb.MySQL}} {
		t.Run(name, func(t *testing.T) {
			s := testdb.New(t, options)
			session, err := s.Root().Conn(t.Context())
			require.NoError(t, err)
			defer func() { require.NoError(t, session.Close()) }()
			grants := func(args ...string) (stderr string) {
				r := ctl(t, append([]string{"grants", "--operate", "--for", s.MustQuery(t, "SELECT VERSION()")}, args...)...)
				for statement := range strings.SplitSeq("SET sql_mode='NO_BACKSLASH_ESCAPES';\n"+strings.TrimSpace(r.stdout), ";\n") {
					_, err := session.ExecContext(t.Context(), statement)
					require.NoError(t, err)
				}
				return r.stderr
			}
			check := func(password string) string {
				text := "[cluster.main]\nuser='lockstep'\ninterval='100ms'\nserver=[{name='s1', address='" + s.Addr() + "'}]\n" + password
				return ctl(t, "check", "--config", privateFile(t, text)).stdout
			}
			const fault = "on s1 has the placeholder password"
			file := privateFile(t, "\ufeffit's\\ ä;$$\n\n")

			require.Contains(t, grants(), "--password-file")
			require.Contains(t, check("password='...'"), fault)
			denied := check("password='pa$$word'")
			require.Contains(t, denied, fault)
			require.Contains(t, denied, "$$ is read as one $")
			require.Contains(t, denied, "$$ means one $")

			require.Empty(t, grants("--password-file", file))
			grants() // must not bring the placeholder back
			repaired := check("password_file='" + file + "'")
			require.Contains(t, repaired, "answered")
			require.NotContains(t, repaired, fault)

			if name == "MariaDB" {
				grants("--account", "forgotten@'%'")
				require.Contains(t, check("password_file='"+file+"'"), "'forgotten'@'%' "+fault)
			}
		})
	}
}

func TestVersionFlag(t *testing.T) {
	require.Equal(t, "lockstepctl version "+version+"\n", ctl(t, "--version").stdout)
}
