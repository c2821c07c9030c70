package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// sequential matches the packages that run one goroutine at a time. The race detector cannot find
// anything there, and makes them up to eight times slower.
var sequential = regexp.MustCompile(`^(docs|election|locks|topology(/.*)?|` +
	`internal/(base/(evidence|members|reconcile)|planning|test/sim(/seeds)?)|monitor/(operation|internal/advertise))$`)

const mainModule = "."

// testPackage is a package with tests. Its directories are relative to the repository's root.
type testPackage struct {
	importPath  string
	module, dir string
	binary      string
}

// prepare compiles the selected packages, and returns a job for each.
func (r *runner) prepare(ctx context.Context, modules []string, chosen selection) ([]job, error) {
	began := time.Now()
	packages, err := r.findPackages(ctx, append([]string{mainModule}, modules...))
	if err != nil {
		return nil, err
	}
	if packages, err = chosen.packages(packages); err != nil {
		return nil, err
	}
	r.printf("--- compiling the tests of %d packages, which takes minutes the first time\n", len(packages))
	if err := r.compile(ctx, packages); err != nil {
		return nil, err
	}
	var jobs []job
	for _, p := range packages {
		all, err := r.lines(ctx, p.dir, p.binary, "-test.list", "^(Test|Example|Fuzz)")
		if err != nil {
			return nil, err
		}
		names, err := chosen.names(p.dir, all)
		if err != nil {
			return nil, err
		}
		if len(names) > 0 {
			jobs = append(jobs, job{testPackage: p, names: names})
		}
	}
	if len(jobs) == 0 {
		return nil, errors.New("no test is selected: RUN must match the name of a top-level test, within SHARD if that is set")
	}
	r.printf("--- compiling took %v\n", time.Since(began).Round(time.Second))
	return jobs, nil
}

func (r *runner) findPackages(ctx context.Context, modules []string) ([]testPackage, error) {
	const pathAndDir = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} .{{slice .ImportPath (len .Module.Path)}}{{end}}"
	var packages []testPackage
	for _, module := range modules {
		found, err := r.lines(ctx, module, r.goTool, "list", "-find", "-f", pathAndDir, "./...")
		if err != nil {
			return nil, err
		}
		for _, line := range found {
			importPath, dir, _ := strings.Cut(line, " ")
			packages = append(packages, testPackage{importPath: importPath, module: module, dir: path.Join(module, dir)})
		}
	}
	return packages, nil
}

// batch identifies the packages that one go command can compile.
type batch struct {
	module string
	race   bool
	// A binary is named after its package, so packages with the same name need separate commands.
	namesakes int
}

// compile builds the test binaries, and records their paths.
func (r *runner) compile(ctx context.Context, packages []testPackage) error {
	var batches []batch
	dirs, seen := map[batch][]string{}, map[string]int{}
	target := func(b batch) string { return filepath.Join(r.work, strconv.Itoa(slices.Index(batches, b))) + "/" }
	for i, p := range packages {
		name := path.Base(p.importPath)
		b := batch{p.module, r.race && p.module == mainModule && !sequential.MatchString(p.dir), seen[name]}
		seen[name]++
		if dirs[b] == nil {
			batches = append(batches, b)
		}
		dirs[b] = append(dirs[b], filepath.Join(r.root, p.dir))
		packages[i].binary = target(b) + name + ".test"
	}
	for _, b := range batches {
		args := []string{"test", "-c", "-vet=off", "-ldflags=-s", "-race=" + strconv.FormatBool(b.race), "-o", target(b)}
		if _, err := r.lines(ctx, b.module, r.goTool, append(args, dirs[b]...)...); err != nil {
			return err
		}
	}
	return nil
}

// lines runs a program in a directory of the repository, and returns the lines that it prints.
func (r *runner) lines(ctx context.Context, dir, program string, args ...string) ([]string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stderr = filepath.Join(r.root, dir), r.out
	cmd.Env = append([]string{quickExit, "GOGC=400"}, cmd.Environ()...) // the compiler then spends less time on garbage
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s in %s: %w\n%s", filepath.Base(program), args[0], dir, err, out)
	}
	return strings.FieldsFunc(string(out), func(c rune) bool { return c == '\n' }), nil
}
