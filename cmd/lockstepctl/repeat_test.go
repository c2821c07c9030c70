package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

func TestRepeatedSetUpKeepsTheMarks(t *testing.T) {
	suite.Extended(t)
	u := newUnprepared(t, "")
	require.Equal(t, exitOK, u.prepare(t, "--apply").code)
	written, err := os.ReadFile(u.config)
	require.NoError(t, err)
	u.file(t, "lockstep.toml", strings.Replace(string(written), `"s2"`, `"east"`, 1))
	first := clusterOf(t, u.config)
	m := watch(t, u.config)
	m.until(t, "a primary", leads)
	_, err = m.Command(t.Context(), monitor.Command{Action: monitor.ActPause})
	require.NoError(t, err)
	m.until(t, "every server has its name", func(monitor.View) bool {
		name, _ := u.Servers[1].QueryString(t.Context(), "SELECT value FROM lockstep.state WHERE name='stamp'")
		return name == "east#0"
	})
	m.stop()
	initIn := func(dir string) result {
		r := ctl(t, append([]string{"init", "--from", u.Primary().Addr(), "--secrets", dir}, u.login...)...)
		require.Equal(t, exitOK, r.code, r.stderr)
		u.file(t, "lockstep.toml", withTestTimeout(t, r.stdout))
		return r
	}

	// Without the key, both commands say so before any change.
	require.Contains(t, initIn(t.TempDir()).stderr, "--secrets does not name the directory with its key")
	require.NotEqual(t, first.ID, clusterOf(t, u.config).ID)
	for _, r := range []result{u.prepare(t), u.prepare(t, "--apply")} {
		require.NotEqual(t, exitOK, r.code)
		require.Regexp(t, first.ID+".*--replace-identity. No server was changed", r.stderr)
	}

	require.Empty(t, initIn(u.dir).stderr)
	second := clusterOf(t, u.config)
	require.Equal(suite.Safety(t), first.ID, second.ID)
	require.Equal(suite.Safety(t), first.List(), second.List())
	r := u.prepare(t, "--apply")
	require.Equal(t, exitOK, r.code, r.stderr)
	m = watch(t, u.config)
	m.until(t, "the pause", func(v monitor.View) bool { return leads(v) && v.Operations.Paused != "" })
}
