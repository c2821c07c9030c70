package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// build compiles and runs test binaries that contain a list of mutants. It changes nothing in the repository.
type build struct {
	root, dir string
	binaries  map[string]string // by package
}

// newBuild writes a build overlay for the module in root to dir.
func newBuild(root, dir string, mutants []mutant) (*build, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	files, err := instrument(root, mutants)
	if err != nil {
		return nil, err
	}
	var overlay struct{ Replace map[string]string }
	overlay.Replace = map[string]string{}
	b := &build{root: root, dir: dir, binaries: map[string]string{}}
	for file, text := range files {
		overlay.Replace[filepath.Join(root, file)] = b.path(file)
		if err := os.WriteFile(b.path(file), []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	text, err := json.Marshal(overlay)
	if err != nil {
		return nil, err
	}
	return b, os.WriteFile(b.path("overlay.json"), text, 0o600)
}

func (b *build) path(name string) string {
	return filepath.Join(b.dir, strings.ReplaceAll(filepath.ToSlash(name), "/", "_"))
}

// binary compiles the tests of a package on first use.
func (b *build) binary(ctx context.Context, pkg string) (string, error) {
	if b.binaries[pkg] == "" {
		file := b.path(pkg + ".test")
		cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s", "-overlay", b.path("overlay.json"), "-o", file, "./"+pkg)
		cmd.Dir = b.root
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s does not compile with the mutants: %w\n%s", pkg, err, out)
		}
		b.binaries[pkg] = file
	}
	return b.binaries[pkg], nil
}

// run runs tests of a package with one rule broken, or none for "". A panic or a timeout is an error, because
// it does not show that a test checks the rule.
func (b *build) run(ctx context.Context, pkg, rule string, args ...string) (result, error) {
	binary, err := b.binary(ctx, pkg)
	if err != nil {
		return result{}, err
	}
	cmd := exec.CommandContext(ctx, binary, append([]string{"-test.v"}, args...)...)
	cmd.Dir = filepath.Join(b.root, pkg)
	cmd.Env = append(os.Environ(), selector+"="+rule, "GOMAXPROCS=1") // one thread uses the least CPU time
	out, err := cmd.CombinedOutput()
	r := result{string(out)}
	if err != nil && cmd.ProcessState.ExitCode() != 1 {
		return r, fmt.Errorf("the tests did not finish: %w\n%s", err, r.tail())
	}
	return r, nil
}

// result is what a test binary has printed.
type result struct{ output string }

var outcomeLine = regexp.MustCompile(`(?m)^ *--- (PASS|FAIL): (\S+)`)

// tests names the tests and subtests with an outcome, PASS or FAIL.
func (r result) tests(outcome string) (names []string) {
	for _, line := range outcomeLine.FindAllStringSubmatch(r.output, -1) {
		if line[1] == outcome {
			names = append(names, line[2])
		}
	}
	return names
}

func (r result) tail() string { return r.output[max(0, len(r.output)-2000):] }
