package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestCommandsBesideBusyAndStoppedReplicas(t *testing.T) {
	suite.Extended(t)
	u := newUnprepared(t, "", "--performance-schema=ON")
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	s1, s2, s3 := u.Primary(), u.Servers[1], u.Servers[2]

	// The lock stands in for a long transaction of the applier.
	s2.MustExec(t, "SET GLOBAL read_only=0")
	holder, err := s2.Root().Conn(t.Context())
	require.NoError(t, err)
	_, err = holder.ExecContext(t.Context(), "LOCK TABLES app.writes WRITE")
	require.NoError(t, err)
	r := u.prepare(t, "--apply", "--wait-timeout=8s")
	require.Contains(t, r.stderr, "s2 is probably busy applying a long transaction, or with a backup; gave up after 8s")
	_, err = holder.ExecContext(t.Context(), "UNLOCK TABLES")
	require.NoError(t, err)
	require.NoError(t, holder.Close())
	u.apply(t)

	watch(t, u.config).until(t, "it leads", leads)
	server := func(code int, args ...string) string {
		t.Helper()
		r := ctl(t, slices.Concat([]string{"server"}, args, []string{"--config", u.config, "--wait-timeout=90s", "--timeout=1m"})...)
		require.Equal(t, code, r.code, r.stdout+r.stderr)
		return r.stdout + r.stderr
	}
	server(exitOK, "remove", "s3")
	refusal := server(exitRefused, "remove", "s2", "--dry-run")
	require.Contains(t, refusal, "without s2 too few replicas would acknowledge")
	require.Contains(t, server(exitRefused, "remove", "s2"), refusal)

	drained := func() int {
		return strings.Count(ctl(t, "list", "servers", "--direct", "--config", u.config, "--timeout=1m").stdout, "Drained")
	}
	server(exitRefused, slices.Concat([]string{"add", "s2", "--address", s3.Addr(), "--drain"}, u.login)...)
	require.Zero(t, drained(), "a refused command leaves no drain")

	s3.MustExec(t, s3.ChangeSource(s1.Host(), s1.Port()), "START REPLICA")
	require.NoError(t, s3.WaitReplicating(t.Context()))
	s3.MustExec(t, "STOP REPLICA")
	add := slices.Concat([]string{"add", "s3", "--address", s3.Addr(), "--no-vote", "--promotion=must_not", "--drain"}, u.login)
	require.Contains(t, server(exitOK, add...), "s3 was added, and gets no readers")
	require.NoError(t, s3.WaitReplicating(t.Context()))
	require.Equal(t, 1, drained())
	add = slices.Concat([]string{"add", "s2", "--address", s2.Addr(), "--drain"}, u.login)
	require.Contains(t, server(exitOK, add...), "s2 is a member already, and gets no readers")
	require.Equal(t, 2, drained())
}
