package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// useOptionFile stands in for ~/.my.cnf.
func useOptionFile(t *testing.T, text string) {
	t.Helper()
	userOptionFile = privateFile(t, text)
	t.Cleanup(func() { userOptionFile = "" })
}

// loginOf returns what init would connect with, or its error.
func loginOf(ctx context.Context, t *testing.T, args, stdin string) string {
	t.Helper()
	var f initFlags
	cmd := &cobra.Command{}
	f.add(cmd)
	require.NoError(t, cmd.ParseFlags(clientSyntax(cmd, strings.Fields(args))))
	address, o, err := newApp(strings.NewReader(stdin), io.Discard, io.Discard).initLogin(ctx, &f)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(strings.Join([]string{o.Monitor.User, o.Monitor.Password.Reveal(), address, o.TLS.Mode, o.TLS.CA}, " "))
}

func TestLoginSources(t *testing.T) {
	t.Setenv(passwordEnv, "env")
	file, other := privateFile(t, "file\n"), privateFile(t, "[mysql]\nuser=o\npassword\nsocket=/s")
	useOptionFile(t, "[client]\nuser=me\npassword='cnf'\nhost=db\nport=1\nssl-ca=/ca")
	for args, want := range map[string]string{
		"":                                "me cnf db:1 verify-ca /ca",
		"-uu -ptyped -h::1 -P2":           "u typed [::1]:2 verify-ca /ca",
		"-p --tls disabled":               "me piped db:1 disabled",
		"--password= -S /x":               "me  unix:/x verify-ca /ca",
		"--from unix:/x --tls=required":   "me cnf unix:/x required",
		"--no-defaults -u u -h a:2":       "u env a:2 preferred",
		"--defaults-file " + other:        "o piped unix:/s preferred",
		"-P2 --defaults-file " + other:    "o piped localhost:2 preferred",
		"--from a -u u --password-file -": "u piped a preferred",

		"--from a -u u --password-file " + file: "u file a preferred",
	} {
		require.Equal(t, want, loginOf(t.Context(), t, args, "piped\r\n"), args)
	}
	for args, want := range map[string]string{
		"--from a -h b":              "either --from",
		"-h a -S /x":                 "either --host or --socket",
		"-h a,b":                     "only --from takes a list",
		"--from u:p@a:1":             "URL or DSN",
		"-p":                         "standard input has no password",
		"--password-file -":          "is empty",
		"-p --password-file " + file: "either --password",
		"--password-file " + other:   "--defaults-file",
		"--defaults-file /missing":   "no such file",
	} {
		require.Contains(t, loginOf(t.Context(), t, args, ""), want)
	}
}

func TestPasswordFromNamedPipe(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	written := make(chan error, 1)
	go func() { written <- os.WriteFile(pipe, []byte("piped\n"), 0o600) }()
	require.Equal(t, "u piped a preferred", loginOf(t.Context(), t, "--from a -u u --password-file "+pipe, ""))
	require.NoError(t, <-written)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Contains(t, loginOf(ctx, t, "--from a -u u --password-file "+pipe, ""), "interrupted")
}

func TestHostFlagIsNotHelp(t *testing.T) {
	path := privateFile(t, "[cluster.main]\nuser='u'\npassword=''\nserver=[{name='s1', address='"+testdb.FreeAddr(t)+"'}]")
	for _, command := range []string{"init", "prepare"} {
		require.Contains(t, ctl(t, command, "-h").stdout, "--defaults-file")
	}
	require.Contains(t, ctl(t, "init", "-h", testdb.FreeAddr(t), "-uu").stderr, "cannot inspect")
	require.Contains(t, ctl(t, "prepare", "-c", path, "-h", "db1").stderr, "leave out --host")
}

func TestInitLogsIn(t *testing.T) {
	s := testdb.New(t, testdb.Options{})
	if s.MySQL() {
		t.Skip("unix_socket is MariaDB's")
	}
	s.MustExec(t, "CREATE USER local@'%' IDENTIFIED VIA unix_socket", "CREATE USER admin@'%' IDENTIFIED BY 'Tulip$$'", "GRANT ALL ON *.* TO admin@'%'")
	require.Contains(t, ctl(t, "init", "--from", s.Addr(), "-ulocal").stderr, "CREATE USER admin@'%' IDENTIFIED BY '...'; GRANT ALL")

	r := ctl(t, "init", "-S", s.MustQuery(t, "SELECT @@socket"), "-uadmin", "-pTulip$$")
	require.Contains(t, r.stderr, "LOCKSTEP_PASSWORD")
	require.NotContains(t, r.stdout+r.stderr, "Tulip")
	f, err := config.Parse("x.toml", []byte(r.stdout), func(name string) (string, bool) { return name, true })
	require.NoError(t, err)
	require.Equal(t, []string{s.Addr(), "LOCKSTEP_PASSWORD"}, []string{f.Clusters[0].Servers[0].Address, f.Clusters[0].Password.Reveal()})
}

func TestInitRemote(t *testing.T) {
	s := testdb.New(t, testdb.Options{})
	s.MustExec(t, "CREATE USER admin@'%' IDENTIFIED BY 'Tulip-42'", "GRANT ALL ON *.* TO admin@'%'")
	dir := t.TempDir()
	etc := filepath.Join(dir, "etc")
	listeners := func(args ...string) []string {
		r := ctl(t, append([]string{"init", "--from", s.Addr(), "-uadmin", "-pTulip-42", "--secrets", etc}, args...)...)
		f, err := config.Parse("x.toml", []byte(r.stdout), os.LookupEnv)
		require.NoError(t, err, r.stderr)
		return []string{f.Clusters[0].Ports.Write, f.Clusters[0].Ports.Read, f.HTTP.Listen}
	}
	require.Equal(t, []string{"127.0.0.1:4006", "127.0.0.1:4008", "127.0.0.1:8990"}, listeners())
	require.NoFileExists(t, filepath.Join(etc, "tokens"))
	require.Equal(t, []string{":4006", ":4008", ":8990"}, listeners("--remote", dir))
	require.FileExists(t, filepath.Join(dir, "ca.key"))
}
