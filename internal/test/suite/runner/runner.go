package main

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

type runner struct {
	goTool     string
	core, race bool
	listed     bool // a list names the tests
	failFast   bool
	serversOf  string // unless empty, the only directory whose tests on real servers run
	parallel   int
	timeout    time.Duration
	root, work string
	reportDir  string // empty outside CI

	mu  sync.Mutex
	out io.Writer
}

func (r *runner) printf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, _ = fmt.Fprintf(r.out, format, args...)
}

// runAll runs the packages' tests, then the tests that they have deferred, and then the repeats.
func (r *runner) runAll(ctx context.Context, packages []job) error {
	atOnce := 1 // extended tests can occupy every core for minutes, but the gate's lists have only short ones
	if r.core || r.listed {
		atOnce = runtime.GOMAXPROCS(0)
	}
	if r.core && !r.race { // these tests wait for half of their time
		atOnce *= 2
	}
	results, err := r.runJobs(ctx, "packages", packages, atOnce)
	if err != nil {
		return err
	}
	var deferred []job
	for _, res := range results {
		if r.failFast && res.failed > 0 {
			r.printf("--- a package has failed, so no test runs on real servers\n")
			return r.report(results, nil)
		}
		if r.serversOf == "" || res.matches(r.serversOf) {
			deferred = append(deferred, res.deferred...)
		}
	}
	onServers, err := r.runJobs(ctx, "tests on real servers", deferred, r.parallel)
	if err != nil {
		return err
	}
	flaky, err := r.repeatFailures(ctx, onServers)
	if err != nil {
		return err
	}
	return r.report(slices.Concat(results, onServers), flaky)
}

// runJobs prints a line for each job as it ends.
func (r *runner) runJobs(ctx context.Context, what string, jobs []job, atOnce int) ([]result, error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	r.printf("--- %s: %d, %d at a time\n", what, len(jobs), atOnce)
	began, results := time.Now(), make([]result, len(jobs))
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(atOnce)
	for i, j := range jobs {
		running.Go(func() (err error) {
			if results[i], err = r.execute(ctx, j); err == nil {
				r.printf("%-4s %4.0fs  %s\n", results[i].verdict(), results[i].took.Seconds(), j)
			}
			return err
		})
	}
	err := running.Wait()
	r.printf("--- %s took %v\n", what, time.Since(began).Round(time.Second))
	return results, err
}
