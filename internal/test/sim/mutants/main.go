// Command mutants shows that the simulation notices what it should: it breaks one
// rule of the monitors' code at a time and counts the runs until an invariant is
// found broken. It is run by 'make sim-mutants' in the root of the repository.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// bound is a time of the timing that could be shorter, or longer, if it were not
// needed; in percent of what it is.
type bound struct {
	name      string
	file      string
	from, to  string // the latter with a place for the percentage
	inPercent []int
}

var bounds = []bound{
	{"how long a majority settles", "election/election.go", "settles := t.Since + c.Timing.Settle", "settles := t.Since + c.Timing.Settle*%d/100", []int{95, 90, 75, 50, 25}},
	{"how long after the last byte an unreachable primary is replaced", "monitor/operation/detect.go",
		"max(at, p.LockSentAt+s.silentAfter(),", "max(p.LockSentAt+s.silentAfter()*%d/100,", []int{95, 90, 75, 50, 25}},
	{"how long after the majority was gained an unreachable primary is replaced ", "monitor/operation/detect.go",
		"s.MajoritySince+s.Timing.TakeoverAfter()", "s.MajoritySince+s.Timing.TakeoverAfter()*%d/100", []int{95, 90, 75, 50, 25}},
	{"how long a lock is believed (lease)", "locks/timing.go", "t.Lease = min(t.WaitTimeout, t.Notice) - t.Margin", "t.Lease = (min(t.WaitTimeout, t.Notice) - t.Margin) * %d / 100", []int{105, 110, 125, 150, 200, 300}},
	{"how long a published primary is followed", "locks/timing.go",
		"min(sentAt+t.Lease, u.Sent+t.SilentAfter()-t.Timeout/2-t.drift())",
		"min(sentAt+t.Lease*%[1]d/100, u.Sent+(t.SilentAfter()-t.Timeout/2-t.drift())*%[1]d/100)", []int{105, 110, 125, 150, 200, 300}},
}

// searchBounds says for each bound by how much it can be missed until that shows.
func searchBounds(ctx context.Context, dir string, seeds int, only string) error {
	fmt.Println("| Time | Percent of it | Invariant | Runs | Seed |\n|---|---|---|---|---|")
	for _, b := range bounds {
		if !strings.Contains(b.name, only) {
			continue
		}
		for _, percent := range b.inPercent {
			rule, runs, seed, err := try(ctx, dir, mutant{rule: b.name, edits: []edit{{b.file, b.from, fmt.Sprintf(b.to, percent)}}}, seeds)
			if err != nil {
				return fmt.Errorf("%s: %w", b.name, err)
			}
			if rule == "" {
				rule, runs = "not found", fmt.Sprint(seeds)
			}
			fmt.Printf("| %s | %d | %s | %s | %s |\n", b.name, percent, rule, runs, seed)
		}
	}
	return nil
}

var (
	found     = regexp.MustCompile(`run (\d+), seed (\d+): (\w+)`)
	script    = regexp.MustCompile(`--- FAIL: TestScripts/(\w+)[^§]*?Rule:"(\w+)"`)
	violation = regexp.MustCompile(`Rule:"(\w+)"`)
	failed    = regexp.MustCompile(`--- FAIL: (\w+)`)
)

func main() {
	seeds := flag.Int("seeds", 2000, "runs after which a mutant counts as not found")
	only := flag.String("only", "", "only mutants whose rule contains this text")
	times := flag.Bool("bounds", false, "change times of the timing, not rules")
	keep := flag.String("build", "", "only build the simulation with the rule broken that -only names, as this file")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var err error
	if *keep != "" {
		err = buildOne(ctx, *only, *keep)
	} else {
		err = run(ctx, *seeds, *only, *times)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context, seeds int, only string, times bool) error {
	dir, err := os.MkdirTemp("", "lockstep-mutants-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if times {
		return searchBounds(ctx, dir, seeds, only)
	}
	missed := 0
	fmt.Println("| Rule that is broken | Invariant | Runs | Seed |\n|---|---|---|---|")
	for _, m := range mutants {
		if !strings.Contains(m.rule, only) {
			continue
		}
		rule, runs, seed, err := try(ctx, dir, m, seeds)
		if err != nil {
			return fmt.Errorf("%s: %w", m.rule, err)
		}
		if rule == "" {
			missed++
			rule, runs, seed = "not found", fmt.Sprint(seeds), ""
			if test := units(ctx, dir); test != "" {
				rule = "not found, but by " + test
			}
		}
		fmt.Printf("| %s | %s | %s | %s |\n", m.rule, rule, runs, seed)
	}
	if missed > 0 {
		return fmt.Errorf("the simulation has not found %d mutants", missed)
	}
	return nil
}

// buildOne builds the simulation with the first rule broken whose text contains only.
func buildOne(ctx context.Context, only, file string) error {
	i := slices.IndexFunc(mutants, func(m mutant) bool { return strings.Contains(m.rule, only) })
	if i < 0 {
		return fmt.Errorf("no rule contains %q", only)
	}
	file, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "lockstep-mutants-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	return build(ctx, dir, mutants[i], file)
}

// build builds the simulation with one rule broken, from files in dir that also serve to
// run other tests so.
func build(ctx context.Context, dir string, m mutant, binary string) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	texts := map[string]string{}
	for _, e := range m.edits {
		if _, ok := texts[e.file]; !ok {
			text, err := os.ReadFile(e.file)
			if err != nil {
				return err
			}
			texts[e.file] = string(text)
		}
		if strings.Count(texts[e.file], e.from) != 1 {
			return fmt.Errorf("%s must contain this once: %s", e.file, e.from)
		}
		texts[e.file] = strings.Replace(texts[e.file], e.from, e.to, 1)
	}
	replace := map[string]string{}
	for file, text := range texts {
		mutated := filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(mutated, []byte(text), 0o600); err != nil {
			return err
		}
		replace[filepath.Join(root, file)] = mutated
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-overlay", filepath.Join(dir, "overlay.json"), "-o", binary, "./internal/test/sim")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// try builds the simulation with one rule broken and runs it until that shows.
func try(ctx context.Context, dir string, m mutant, seeds int) (rule, runs, seed string, err error) {
	binary := filepath.Join(dir, "sim.test")
	if err := build(ctx, dir, m, binary); err != nil {
		return "", "", "", err
	}
	var tests []byte
	if m.test != "" {
		tests, err = play(ctx, binary, "-test.run", m.test)
	}
	if err == nil {
		tests, err = play(ctx, binary, "-test.failfast", "-test.skip", "^TestInvariants$")
	}
	if hit := script.FindSubmatch(tests); hit != nil {
		return string(hit[2]), "the script " + string(hit[1]), "", nil
	}
	if hit := failed.FindSubmatch(tests); hit != nil {
		invariant := "of the test"
		if v := violation.FindSubmatch(tests); v != nil {
			invariant = string(v[1])
		}
		return invariant, "the test " + string(hit[1]), "", nil
	}
	if err != nil {
		return "", "", "", fmt.Errorf("%w: %s", err, tests[max(0, len(tests)-2000):])
	}
	if invariant, name := models(ctx, dir); name != "" {
		return invariant, "the model " + name, "", nil
	}
	out, err := play(ctx, binary, "-test.run", "^TestInvariants$", "-stop", "-seeds", fmt.Sprint(seeds))
	if hit := found.FindSubmatch(out); hit != nil {
		return string(hit[3]), string(hit[1]), string(hit[2]), nil
	}
	if err != nil {
		return "", "", "", fmt.Errorf("%w: %s", err, out[max(0, len(out)-2000):])
	}
	return "", "", "", nil
}

// play runs the simulation on one thread, which takes the least time of the
// processor for a run.
func play(ctx context.Context, binary string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir = filepath.Join("internal", "test", "sim")
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=1600")
	return cmd.CombinedOutput()
}

// models goes through the small models and says which invariant one of them finds broken, ""
// for none.
func models(ctx context.Context, dir string) (invariant, name string) {
	invariants := map[string]string{"TestModel": "E1", "TestFollowModel": "E2", "TestChoiceIsSound": "P1", "TestEveryFailoverPlan": "P1"}
	name = units(ctx, dir, "-run", "^("+strings.Join(slices.Sorted(maps.Keys(invariants)), "|")+")$")
	return invariants[name], name
}

// units names the first test of the packages' own that notices a broken rule, ""
// for none.
func units(ctx context.Context, dir string, args ...string) string {
	cmd := exec.CommandContext(ctx, "go", slices.Concat([]string{"test", "-vet=off", "-overlay", filepath.Join(dir, "overlay.json")}, args,
		[]string{"./locks", "./election", "./topology", "./monitor", "./monitor/internal/...", "./monitor/operation"})...)
	out, err := cmd.CombinedOutput()
	if hit := failed.FindSubmatch(out); err != nil && hit != nil {
		return string(hit[1])
	}
	return ""
}
