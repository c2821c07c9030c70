// Command mutants checks that the tests guard the safety rules: it breaks one rule at a time and requires the
// test that the rule names to fail. 'make sim-mutants' runs it in the root of the repository.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

var (
	only      = flag.String("only", "", "only the mutants whose rule matches this regular expression")
	findIn    = flag.String("find", "", "list the tests of this package that fail with each mutant, to choose one from")
	tryBounds = flag.Bool("bounds", false, "change safety times instead of rules")
	maxSeeds  = flag.Int("seeds", 2000, "with -bounds: how many random runs to try")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	all := mutants
	if *tryBounds {
		all = nil
		for _, b := range bounds {
			all = append(all, b.mutants()...)
		}
	}
	pattern, err := regexp.Compile(*only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	chosen := slices.DeleteFunc(slices.Clone(all), func(m mutant) bool { return !pattern.MatchString(m.rule) })
	if len(chosen) == 0 {
		return fmt.Errorf("no rule matches %q", *only)
	}
	dir, err := os.MkdirTemp("", "lockstep-mutants-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	b, err := newBuild(".", dir, all) // all, so that runs share the build cache
	switch {
	case err != nil:
		return err
	case *tryBounds:
		return searchBounds(ctx, os.Stdout, b, chosen, *maxSeeds)
	case *findIn != "":
		return find(ctx, os.Stdout, b, chosen, *findIn)
	}
	return killAll(ctx, os.Stdout, b, chosen)
}

// killAll fails unless each mutant is killed by its test. It tries as many at once as there are cores.
func killAll(ctx context.Context, out io.Writer, b *build, mutants []mutant) error {
	passes := map[test]func() error{} // mutants share killers
	for _, m := range mutants {
		if _, err := b.binary(ctx, m.killer.pkg); err != nil {
			return err
		}
		passes[m.killer] = sync.OnceValue(func() error { return pass(ctx, b, m.killer) })
	}
	var (
		mu       sync.Mutex
		failures []error
		running  errgroup.Group
	)
	running.SetLimit(runtime.GOMAXPROCS(0))
	for _, m := range mutants {
		running.Go(func() error {
			began, verdict := time.Now(), "killed"
			err := passes[m.killer]()
			if err == nil {
				err = kill(ctx, b, m)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				verdict, failures = "NOT KILLED", append(failures, fmt.Errorf("%s: %s: %w", m.rule, m.killer, err))
			}
			_, _ = fmt.Fprintf(out, "%-10s %4.1fs  %s (%s)\n", verdict, time.Since(began).Seconds(), m.rule, m.killer)
			return nil
		})
	}
	if err := running.Wait(); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "%d of %d mutants killed\n", len(mutants)-len(failures), len(mutants))
	return errors.Join(failures...)
}

// pass requires a test to pass without a mutant.
func pass(ctx context.Context, b *build, t test) error {
	r, err := b.run(ctx, t.pkg, "", t.args()...)
	if err == nil && !slices.Contains(r.tests("PASS"), t.name) {
		return fmt.Errorf("the test does not pass without the mutant:\n%s", r.tail())
	}
	return err
}

// kill requires the mutant's test to fail with it.
func kill(ctx context.Context, b *build, m mutant) error {
	t := m.killer
	r, err := b.run(ctx, t.pkg, m.rule, t.args()...)
	if err == nil && !slices.Contains(r.tests("FAIL"), t.name) {
		return errors.New("the test does not fail with the mutant")
	}
	return err
}

// args make a test binary run only this test.
func (t test) args() []string {
	return []string{"-test.run=^" + strings.ReplaceAll(t.name, "/", "$/^") + "$", "-test.timeout=5m"}
}

// find lists the tests of a package that fail with each mutant. Random runs are too slow to kill one.
func find(ctx context.Context, out io.Writer, b *build, mutants []mutant, pkg string) error {
	if _, err := b.binary(ctx, pkg); err != nil {
		return err
	}
	for _, m := range mutants {
		r, err := b.run(ctx, pkg, m.rule, "-test.skip=^TestInvariants$")
		if ctx.Err() != nil {
			return ctx.Err()
		}
		_, _ = fmt.Fprintf(out, "%s: %s\n", m.rule, r.tests("FAIL"))
		if err != nil {
			_, _ = fmt.Fprintln(out, "\tthe list may be incomplete: a test panicked")
		}
	}
	return nil
}
