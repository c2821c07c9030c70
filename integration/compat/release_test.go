// Package compat checks that the working tree keeps what every release promised.
// The expectations come from the releases themselves, which are built from the Git history.
package compat

import (
	"context"
	"errors"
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

	"github.com/lockstep-ha/lockstep/internal/app/buildinfo"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// release is a released version.
type release struct{ buildinfo.Release }

// since reports whether the release is that one or a later one.
func (r release) since(number string) bool {
	all := buildinfo.Releases()
	return slices.Contains(all[slices.IndexFunc(all, func(r buildinfo.Release) bool { return r.Number == number }):], r.Release)
}

// sharesHistory reports whether its monitors announce themselves and write the history table.
func (r release) sharesHistory() bool { return r.since("0.2.0") }

// sources are the directories of the product's code, apart from subdirectories named test.
func (r release) sources() []string {
	if r.since("0.2.0") {
		return productSources
	}
	return []string{"cmd", "monitor"}
}

var productSources = []string{"cmd", "monitor", "internal"}

// builds builds each release once, by commit.
var builds = func() map[string]func() (binaries.Tree, error) {
	m := map[string]func() (binaries.Tree, error){}
	for _, r := range buildinfo.Releases() {
		m[r.Commit] = sync.OnceValues(release{r}.build)
	}
	return m
}()

// build unpacks the release into the cache directory and builds it there.
func (r release) build() (binaries.Tree, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return binaries.Tree{}, err
	}
	root := filepath.Join(cache, "lockstep", "releases", r.Commit)
	if _, err := os.Stat(root); err != nil {
		if err := r.unpack(root); err != nil {
			return binaries.Tree{}, fmt.Errorf("unpack the release: %w", err)
		}
	}
	return binaries.Build(context.Background(), root)
}

// unpack creates root atomically. If several processes do so at once, the first copy stays.
func (r release) unpack(root string) error {
	if err := os.MkdirAll(filepath.Dir(root), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(root), "unpack")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	const extract = `git -C ../.. archive --prefix=tree/ -o "$2/tar" "$1" && tar -xf "$2/tar" -C "$2"`
	if out, err := exec.Command("sh", "-c", extract, "sh", r.Commit, work).CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	if err := os.Rename(filepath.Join(work, "tree"), root); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil
}

// pair is a release and the working tree.
type pair struct {
	release
	released, current binaries.Tree
}

// eachRelease runs a parallel subtest for every release, also in the gate.
func eachRelease(t *testing.T, compare func(*testing.T, pair)) {
	t.Helper()
	compareWith(t, buildinfo.Releases(), compare)
}

// eachSince is eachRelease from the release first on.
func eachSince(t *testing.T, first string, compare func(*testing.T, pair)) {
	t.Helper()
	compareWith(t, releasesSince(first), compare)
}

func releasesSince(first string) []buildinfo.Release {
	return slices.DeleteFunc(buildinfo.Releases(), func(r buildinfo.Release) bool { return !release{r}.since(first) })
}

// skipMiddleEnv is set by the gate, whose time must not grow with the number of releases.
const skipMiddleEnv = "LOCKSTEP_SKIP_MIDDLE_RELEASES"

// mixedSince is eachRelease for a test of mixed clusters, which applies from the release first on.
// The gate runs it only for that release and the latest.
func mixedSince(t *testing.T, first string, compare func(*testing.T, pair)) {
	t.Helper()
	releases := releasesSince(first)
	if os.Getenv(skipMiddleEnv) != "" && len(releases) > 2 {
		releases = slices.Delete(releases, 1, len(releases)-1)
	}
	compareWith(t, releases, compare)
}

func compareWith(t *testing.T, releases []buildinfo.Release, compare func(*testing.T, pair)) {
	t.Helper()
	suite.Extended(t)
	t.Parallel()
	for _, listed := range releases {
		r := release{listed}
		t.Run(r.Number, func(t *testing.T) {
			t.Parallel()
			if exec.Command("git", "cat-file", "-e", r.Commit).Run() != nil {
				suite.Missing(t, "the released commit is not in the history: use a full clone, or run 'git fetch --unshallow'")
			}
			released, err := builds[r.Commit]()
			require.NoError(t, err)
			compare(t, pair{r, released, binaries.Current(t)})
		})
	}
}

// bothWays runs a parallel subtest that starts with the release, and one that starts with the working tree.
func (p pair) bothWays(t *testing.T, test func(t *testing.T, order [2]binaries.Tree)) {
	t.Helper()
	for name, order := range map[string][2]binaries.Tree{"upgrade": {p.released, p.current}, "downgrade": {p.current, p.released}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, order)
		})
	}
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
func output(t testing.TB, program string, args ...string) string {
	t.Helper()
	r := binaries.Run(t, program, args...)
	require.Zero(t, r.Code, "%s %v:\n%s%s", program, args, r.Stdout, r.Stderr)
	return r.Stdout
}

func readFile(t testing.TB, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}
