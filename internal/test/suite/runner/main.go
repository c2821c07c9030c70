// Command runner runs the tests of the repository in whose root it is started; see docs/contributing/testing.md.
//
//	runner [flags] [directory | directory/...]...
//
// It first runs the tests that need only the processor. Tests that start a server are listed meanwhile, and run
// afterwards with nothing beside them: a monitor abandons its operation if a busy machine makes it pause.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// reportEnv names the directory in which the stages of one CI run collect their failed and flaky tests.
const reportEnv = "LOCKSTEP_REPORT"

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "tests:", err)
		os.Exit(1)
	}
}

func run() error {
	r := runner{out: os.Stdout, reportDir: os.Getenv(reportEnv)}
	var chosen selection
	flag.StringVar(&r.goTool, "go", "go", "the go command")
	flag.BoolVar(&r.core, "core", false, "run only the core suite")
	flag.BoolVar(&r.race, "race", false, "use the race detector")
	flag.BoolVar(&r.failFast, "failfast", false, "start no server if a test without servers has failed")
	flag.StringVar(&r.serversOf, "servers", "", "start real servers only for the tests of this directory")
	flag.IntVar(&r.parallel, "parallel", 6, "how many tests on real servers run at once")
	flag.DurationVar(&r.timeout, "timeout", 30*time.Minute, "the time limit of one test process")
	modules := flag.String("modules", "", "the directories of further modules, separated by spaces")
	flag.Func("list", "run only the tests that this file lists", chosen.readList)
	flag.Func("except", "leave out the tests that this file lists", chosen.readDone)
	flag.Func("shard", "run only one part of the tests, such as 1/4", chosen.parseShard)
	flag.Func("run", "run only the top-level tests that match this regular expression", func(text string) (err error) {
		chosen.pattern, err = regexp.Compile(text)
		return err
	})
	flag.Parse()
	chosen.dirs = append(chosen.dirs, flag.Args()...)
	if r.parallel < 1 {
		return errors.New("PARALLEL must be 1 or more")
	}
	r.listed = chosen.tests != nil
	if r.core && !r.listed {
		chosen.tests = map[string][]string{"integration": suite.CoreIntegration}
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if r.root, err = os.Getwd(); err != nil {
		return err
	}
	if r.work, err = os.MkdirTemp("", "lockstep-tests-"); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(r.work) }()

	jobs, err := r.prepare(ctx, strings.Fields(*modules), chosen)
	if err != nil {
		return err
	}
	// The tests then find the programs up to date, and compile nothing beside a cluster.
	if _, err := binaries.Build(ctx, r.root); err != nil {
		return err
	}
	return r.runAll(ctx, jobs)
}
