package config

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSalvageDirThatCannotBeWritten(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), nil, 0o600))
	warnings := func(path string) []Problem {
		return (&File{Clusters: []Cluster{{Operations: Operations{SalvageDir: path}}}}).HostWarnings()
	}
	require.Empty(t, warnings(filepath.Join(dir, "new", "salvage")))
	require.Len(t, warnings(filepath.Join(dir, "file", "salvage")), 1)
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, left, 1)
}
