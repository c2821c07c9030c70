package configfile

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLoad(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	_, err := Load(path)
	require.ErrorIs(t, err, fs.ErrNotExist)

	text := "[cluster.a]\nuser='u'\npassword_env='CONFIGFILE_PASSWORD'\nserver=[{name='s', address='s'}]"
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	_, err = Load(path)
	require.ErrorContains(t, err, "lockstep.toml:3: cluster.a.password_env")

	t.Setenv("CONFIGFILE_PASSWORD", "secret")
	f, err := Load(path)
	require.NoError(t, err)
	require.Equal(t, "secret", f.Clusters[0].Password)
	require.Len(t, f.Warnings, 1, "one server tolerates no failure")
	_, ok := f.Cluster("b")
	require.False(t, ok)
}
