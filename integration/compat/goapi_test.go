package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/buildinfo"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// TestGoAPI is among the gate's first checks, so it builds only the latest release.
func TestGoAPI(t *testing.T) {
	all := buildinfo.Releases()
	compareWith(t, all[len(all)-1:], compareGoAPI)
}

func TestGoAPIOfEarlierReleases(t *testing.T) {
	all := buildinfo.Releases()
	compareWith(t, all[:len(all)-1], compareGoAPI)
}

func compareGoAPI(t *testing.T, p pair) {
	const module = "github.com/lockstep-ha/lockstep"
	report := apidiff(t, p.released.Root, p.current.Root)
	broken, compatible, _ := strings.Cut(strings.TrimPrefix(report, "Incompatible changes:\n"), "Compatible changes:\n")
	// This example is a module of its own. It is a package main, so no program imports it.
	require.Empty(t, strings.ReplaceAll(broken, "- package "+module+"/examples/gorm: removed\n", ""))

	if all := buildinfo.Releases(); p.Release == all[len(all)-1] {
		listed := captures(`(?m)^([^#\n].*)$`, readFile(t, "new-exports.txt"))
		added := captures(`(?m)^- (?:\./)?(.*): added$`, compatible)
		require.ElementsMatch(t, listed, added, "an exported name is kept for ever: move it under internal, or list it in new-exports.txt")
	}
}

// apidiff compares the modules in two directories. The program is a module of its own, so that users do not inherit its dependencies.
func apidiff(t *testing.T, before, now string) string {
	t.Helper()
	return output(t, "go", "-C", filepath.Join("testdata", "apidiff"), "run", ".", before, now)
}

func TestMovedTypeIsStillCompared(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	module := func(a, b string) string {
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(dir, fstest.MapFS{
			"go.mod": {Data: []byte("module m\ngo 1.26.0")},
			"a/a.go": {Data: []byte("package a; " + a + "; func Use(Kept) {}")},
			"b/b.go": {Data: []byte("package b; " + b)},
		}))
		return dir
	}
	before := module("type Kept struct{ X int }; type Broken struct{ X int }; func (Broken) M() {}", "")
	now := module(`import "m/b"; type Kept = b.Kept; type Broken = b.Broken`, "type Kept struct{ X int }; type Broken struct{ X string }")
	broken, _, _ := strings.Cut(apidiff(t, before, now), "Compatible changes:")
	require.Equal(t, "Incompatible changes:\n- ./a.Broken.M: removed\n- ./a.Broken.X: changed from int to string\n", broken)
}
