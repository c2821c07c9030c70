package compat

import (
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// TestGoAPI compares the names that the latest release has promised, the types that they reach, and the build tags of its manual.
func TestGoAPI(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	root := latestRelease().source(t)
	shown := readShownCode(t, root)
	promised := shown.promised(importPublic(t, root))
	c := compareAPI(promised, importPublic(t, workingTree))
	require.Subset(t, c.typeNames(), []string{"view.View", "topology.Server", "operation.Policy"})
	t.Logf("compared %d names and %d types", len(promised), len(c.successors))
	requireListed(t, append(c.breaks, lostBuildTags(t, shown)...))
}

func importPublic(t *testing.T, root string) (packages []*types.Package) {
	t.Helper()
	paths := publicPackages(t, root)
	compiled := compile(t, root, paths)
	for _, path := range paths {
		p, err := compiled.Import(path)
		require.NoError(t, err)
		packages = append(packages, p)
	}
	return packages
}

// lostBuildTags reports the tags in the release's manual that no longer select a file.
func lostBuildTags(t *testing.T, shown shownCode) (breaks []string) {
	t.Helper()
	constraints := output(t, "grep", "-rh", "--include=*.go", "^//go:build ", workingTree)
	current := captures(`(\w+)`, constraints)
	manual := strings.Join(slices.Collect(maps.Values(shown.pages)), "\n")
	for _, tag := range slices.Compact(slices.Sorted(slices.Values(captures(`-tags[ =](lockstep\w+)`, manual)))) {
		if !slices.Contains(current, tag) {
			breaks = append(breaks, "build tag "+tag+" removed")
		}
	}
	return breaks
}
