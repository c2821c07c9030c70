// Package compat checks that the working tree keeps what the last release promised.
// The expectations come from the release itself, which is built from the Git history.
package compat

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

const releaseCommit = "630d2dba9eabc446932a97e4f97b421f9c9de4d8"

// buildRelease unpacks the release into the cache directory and builds it there.
var buildRelease = sync.OnceValues(func() (binaries.Tree, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return binaries.Tree{}, err
	}
	root := filepath.Join(cache, "lockstep", "releases", releaseCommit)
	if _, err := os.Stat(root); err != nil {
		const unpack = `mkdir -p "$2.$$" && git -C ../.. archive -o "$2.$$/tar" "$1" && tar -xf "$2.$$/tar" -C "$2.$$" && mv "$2.$$" "$2"`
		if out, err := exec.Command("sh", "-c", unpack, "sh", releaseCommit, root).CombinedOutput(); err != nil {
			return binaries.Tree{}, fmt.Errorf("unpack the release: %w\n%s", err, out)
		}
	}
	return binaries.Build(context.Background(), root)
})

func trees(t *testing.T) (released, current binaries.Tree) {
	t.Helper()
	suite.Extended(t)
	if exec.Command("git", "cat-file", "-e", releaseCommit).Run() != nil {
		suite.Missing(t, "the released commit is not in the history: use a full clone, or run 'git fetch --unshallow'")
	}
	released, err := buildRelease()
	require.NoError(t, err)
	return released, binaries.Current(t)
}

// surface is a set of things that users rely on, such as "lockstepctl call --cluster string".
type surface map[string]bool

func (s surface) add(words ...string) { s[strings.Join(words, " ")] = true }

// requireKept fails if the current surface lacks part of the released one. The sample
// is a known member, which shows that the released surface was read correctly.
func requireKept(t *testing.T, released, current surface, sample string) {
	t.Helper()
	require.Contains(t, released, sample)
	gone := slices.DeleteFunc(slices.Sorted(maps.Keys(released)), func(item string) bool { return current[item] })
	if len(gone) > 0 {
		t.Errorf("released, but now removed or changed:\n%s", strings.Join(gone, "\n"))
	}
	t.Logf("compared %d items like %q", len(released), sample)
}

// output runs a program that must succeed.
func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	r := binaries.Run(t, program, args...)
	require.Zero(t, r.Code, "%s %v:\n%s%s", program, args, r.Stdout, r.Stderr)
	return r.Stdout
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}
