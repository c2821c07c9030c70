// Package compat checks that the working tree keeps the interfaces of the latest release, runs beside its monitors, and opens
// the stored data of every release.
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

func latestRelease() release {
	all := buildinfo.Releases()
	return release{all[len(all)-1]}
}

// isLatest holds for the only release that may run beside the working tree, or continue from it.
func (r release) isLatest() bool { return r == latestRelease() }

// source returns the root of the release's files, which it unpacks into the cache directory.
func (r release) source(t *testing.T) string {
	t.Helper()
	if exec.Command("git", "cat-file", "-e", r.Commit).Run() != nil {
		suite.Missing(t, "the released commit is not in the history: use a full clone, or run 'git fetch --unshallow'")
	}
	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	root := filepath.Join(cache, "lockstep", "releases", r.Commit)
	if _, err := os.Stat(root); err != nil {
		require.NoError(t, r.unpack(root), "unpack the release")
	}
	return root
}

// builds has a function for each root, which builds the programs there once.
var builds sync.Map

func (r release) build(t *testing.T) binaries.Tree {
	t.Helper()
	root := r.source(t)
	build := func() (binaries.Tree, error) { return binaries.Build(context.Background(), root) }
	once, _ := builds.LoadOrStore(root, sync.OnceValues(build))
	buildOnce, ok := once.(func() (binaries.Tree, error))
	require.True(t, ok)
	tree, err := buildOnce()
	require.NoError(t, err)
	return tree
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

// withLatest runs a test of an interface or of a mixed cluster.
func withLatest(t *testing.T, compare func(*testing.T, pair)) {
	t.Helper()
	compareWith(t, []release{latestRelease()}, compare)
}

// storedSince runs a test of stored data for the release first and all later ones.
func storedSince(t *testing.T, first string, compare func(*testing.T, pair)) {
	t.Helper()
	compareWith(t, append(earlierReleases(first), latestRelease()), compare)
}

// storedByEarlier is storedSince without the latest release, for data that a test of a mixed cluster covers there.
func storedByEarlier(t *testing.T, first string, compare func(*testing.T, pair)) {
	t.Helper()
	compareWith(t, earlierReleases(first), compare)
}

// latestOnlyEnv is set by the gate, whose time must not grow with the number of releases.
const latestOnlyEnv = "LOCKSTEP_LATEST_RELEASE_ONLY"

// earlierReleases returns the releases from first on, without the latest.
func earlierReleases(first string) (releases []release) {
	if os.Getenv(latestOnlyEnv) != "" {
		return nil
	}
	for _, listed := range buildinfo.Releases() {
		if r := (release{listed}); r.since(first) && !r.isLatest() {
			releases = append(releases, r)
		}
	}
	return releases
}

// compareWith runs a parallel subtest for each of the releases.
func compareWith(t *testing.T, releases []release, compare func(*testing.T, pair)) {
	t.Helper()
	suite.Extended(t)
	t.Parallel()
	for _, r := range releases {
		t.Run(r.Number, func(t *testing.T) {
			t.Parallel()
			compare(t, pair{r, r.build(t), binaries.Current(t)})
		})
	}
}

// eachOrder runs a parallel subtest that starts with the release. For the latest release, another starts with the working tree.
func (p pair) eachOrder(t *testing.T, test func(t *testing.T, order [2]binaries.Tree)) {
	t.Helper()
	orders := map[string][2]binaries.Tree{"upgrade": {p.released, p.current}}
	if p.isLatest() {
		orders["downgrade"] = [2]binaries.Tree{p.current, p.released}
	}
	for name, order := range orders {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, order)
		})
	}
}

// ctlFor returns a lockstepctl for the daemon of a tree: that of the other version, if the two may be mixed.
func (p pair) ctlFor(daemon binaries.Tree) string {
	switch {
	case !p.isLatest():
		return daemon.Ctl()
	case daemon == p.current:
		return p.released.Ctl()
	default:
		return p.current.Ctl()
	}
}

// surface is a set of things that users rely on, such as "lockstepctl call --cluster string".
type surface map[string]bool

func (s surface) add(words ...string) { s[strings.Join(words, " ")] = true }

// lostIn returns what the current surface lacks. The sample is a known member, which shows that s was read correctly.
func (s surface) lostIn(t *testing.T, current surface, sample string) []string {
	t.Helper()
	require.Contains(t, s, sample)
	t.Logf("compared %d items like %q", len(s), sample)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(item string) bool { return current[item] })
}

// requireKept fails if the current surface lacks a part of the released one that is not a deliberate break.
func requireKept(t *testing.T, released, current surface, sample string) {
	t.Helper()
	requireListed(t, released.lostIn(t, current, sample))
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
