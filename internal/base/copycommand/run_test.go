package copycommand

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func script(t *testing.T, text string) Order {
	t.Helper()
	path := filepath.Join(t.TempDir(), "copy")
	require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700))
	return Order{Command: []string{path}, Limit: time.Minute}
}

func TestRunDeletesOnlyWithPermission(t *testing.T) {
	o, refusal := script(t, `echo ready; read answer; [ "$answer" = go ] && : >"$0.deleted" && echo gtid=0-1-7`), errors.New("in use")
	require.ErrorIs(t, Run(t.Context(), o, nil, func() error { return refusal }).Err, refusal)
	ctx, cancel := context.WithCancel(t.Context())
	require.ErrorIs(t, Run(ctx, o, nil, func() error { cancel(); return nil }).Err, context.Canceled)
	require.NoFileExists(t, o.Command[0]+".deleted")
	require.Equal(t, "0-1-7", Run(t.Context(), o, nil, func() error { return nil }).Position.String())
	require.ErrorContains(t, Run(t.Context(), script(t, "echo gtid=0-1-7"), nil, nil).Err, "without asking")
}

func TestCheck(t *testing.T) {
	require.NoError(t, Check(t.Context(), script(t, "exit 1")), "an older program is not run")
	require.NoError(t, Check(t.Context(), script(t, `[ "$LOCKSTEP_CHECK_ONLY" = yes ]`)))
	require.ErrorContains(t, Check(t.Context(), script(t, "echo no room >&2; exit 1 # LOCKSTEP_CHECK_ONLY")), "no room")
	require.ErrorContains(t, Check(t.Context(), script(t, "echo ready; read answer # LOCKSTEP_CHECK_ONLY")), "despite")
}

func TestShippedScriptsReadEditedSettings(t *testing.T) {
	const verify = `[ "$a$b" = 123 ] && exit 0; exit 1`
	for _, name := range []string{"mariadb-backup.sh", "mariadb-dump.sh"} {
		check := func(settings string) error {
			path := filepath.Join(t.TempDir(), "rebuild.conf")
			require.NoError(t, os.WriteFile(path, []byte(settings), 0o600))
			o := Order{Command: []string{"../../../deploy/rebuild/" + name, path}, Operation: "op-1", Limit: time.Minute,
				Donor: at("s1", "127.0.0.1:1"), Target: at("s2", "127.0.0.1:2")}
			return Check(t.Context(), o)
		}
		for _, end := range []string{"\n", "\r\n", "\r"} {
			require.NoError(t, check("\ufeffa=1"+end+end+`b=2\`+end+"3"+end+verify+end), "%s %q", name, end)
		}
		require.ErrorContains(t, check("\xff\xfea\x00=\x00"), "save it as UTF-8")
	}
}
