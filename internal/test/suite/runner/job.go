package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// quickExit keeps the race detector from sleeping for a second at the end of every process.
const quickExit = "GORACE=atexit_sleep_ms=0"

// job is one run of a test binary: either of a package's tests, which defer those that start servers, or of one deferred test.
type job struct {
	testPackage
	names   []string
	servers bool
}

func (j job) String() string {
	if j.servers {
		return j.dir + " " + j.names[0]
	}
	return j.dir
}

func (j job) args() []string {
	var patterns []string
	for _, name := range j.names {
		patterns = append(patterns, suite.Pattern(name))
	}
	args := []string{"-test.v", "-test.paniconexit0", "-test.run", strings.Join(patterns, "|")}
	switch {
	case j.servers:
		return append(args, "-test.parallel=1") // the runner limits the clusters of all packages together
	case j.module == mainModule && !sequential.MatchString(j.dir):
		return append(args, "-test.parallel=8") // these tests mostly wait
	}
	return args
}

// result is what became of a job.
type result struct {
	job
	took           time.Duration
	passed, failed int
	skipped        []string
	output         string // only of a failure
	deferred       []job
}

// execute runs a job. An error means that the job has no result.
func (r *runner) execute(ctx context.Context, j job) (result, error) {
	// Unlike a pipe, a file does not make the runner wait for a process that a test has left.
	file, err := os.CreateTemp(r.work, "output")
	if err != nil {
		return result{}, err
	}
	defer file.Close()
	list := file.Name() + ".deferred"
	cmd := exec.CommandContext(ctx, j.binary, append(j.args(), "-test.timeout", r.timeout.String())...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Join(r.root, j.dir), file, file
	cmd.Env = slices.Concat([]string{quickExit}, cmd.Environ(), []string{suite.CoreEnv + "=", suite.ServersEnv + "="})
	if r.core {
		cmd.Env = append(cmd.Env, suite.CoreEnv+"=1")
	}
	if !j.servers {
		cmd.Env = append(cmd.Env, suite.ServersEnv+"="+list)
	}
	began := time.Now()
	exit := cmd.Run()
	if ctx.Err() != nil {
		return result{}, context.Cause(ctx)
	}
	output, err := os.ReadFile(file.Name())
	if err != nil {
		return result{}, err
	}
	deferred, err := os.ReadFile(list)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return result{}, err
	}
	res := interpret(j, string(output), strings.Fields(string(deferred)), exit)
	res.took = time.Since(began)
	return res, nil
}

// interpret reads the output of a job. A test without a verdict has failed.
func interpret(j job, output string, deferred []string, exit error) result {
	res := result{job: j}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(deferred))) {
		if !hasParentIn(deferred, name) {
			res.deferred = append(res.deferred, job{testPackage: j.testPackage, names: []string{name}, servers: true})
		}
	}
	for _, name := range j.names {
		switch {
		case hasVerdict(output, "FAIL", name):
			res.failed++
		case slices.Contains(deferred, name) || hasParentIn(deferred, name):
		case hasVerdict(output, "PASS", name):
			res.passed++
		case hasVerdict(output, "SKIP", name):
			res.skipped = append(res.skipped, name)
		case exit == nil:
			res.failed++
			output += fmt.Sprintf("--- FAIL: %s did not run: the name of a subtest must be the same in every run\n", name)
		}
	}
	if exit != nil {
		res.failed = max(res.failed, 1)
		output += exit.Error() + "\n"
	}
	if res.failed > 0 {
		res.output = output
	}
	return res
}

func hasVerdict(output, verdict, name string) bool {
	return strings.Contains(output, "--- "+verdict+": "+name+" (")
}

func hasParentIn(tests []string, name string) bool {
	return slices.ContainsFunc(tests, func(parent string) bool { return strings.HasPrefix(name, parent+"/") })
}
