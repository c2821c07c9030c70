// Package binaries builds lockstepd and lockstepctl once for all tests, and runs them as their systemd units do.
package binaries

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// Tree is a source tree whose programs have been built.
type Tree struct {
	// Root is the directory of go.mod.
	Root string
}

// Dir returns the directory that holds the programs.
func (t Tree) Dir() string { return filepath.Join(t.Root, "bin", "test") }

// Daemon returns the path of lockstepd.
func (t Tree) Daemon() string { return filepath.Join(t.Dir(), "lockstepd") }

// Ctl returns the path of lockstepctl.
func (t Tree) Ctl() string { return filepath.Join(t.Dir(), "lockstepctl") }

var current = sync.OnceValues(func() (Tree, error) {
	ctx := context.Background()
	mod, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return Tree{}, fmt.Errorf("go env GOMOD: %w", err)
	}
	return Build(ctx, filepath.Dir(strings.TrimSpace(string(mod))))
})

// Current returns the working tree.
func Current(t testing.TB) Tree {
	t.Helper()
	tree, err := current()
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// Build builds the programs of the tree at root. Programs that are up to date are not linked again.
func Build(ctx context.Context, root string) (Tree, error) {
	tree := Tree{Root: root}
	if err := os.MkdirAll(tree.Dir(), 0o755); err != nil {
		return Tree{}, err
	}
	// Test binaries run side by side.
	lock, err := os.Open(tree.Dir())
	if err != nil {
		return Tree{}, err
	}
	defer func() { _ = lock.Close() }()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return Tree{}, fmt.Errorf("lock %s: %w", tree.Dir(), err)
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", tree.Dir(), "./cmd/lockstepd", "./cmd/lockstepctl")
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return Tree{}, fmt.Errorf("build the programs in %s: %w\n%s", root, err, out)
	}
	return tree, nil
}
