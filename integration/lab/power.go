package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/lockstep-ha/lockstep/integration/lab/report"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// powerName selects the power failures in place of a list of scenarios, and names their result file.
const powerName = "power-failure"

// measurePower runs b.repeat rounds, prints the results, and saves them if a directory is given.
func (l *lab) measurePower(ctx context.Context, b batch, results string) error {
	about, err := l.describe(ctx)
	if err != nil {
		return err
	}
	rounds, err := l.powerRounds(ctx, b)
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	page := powerPage(about, b, rounds)
	fmt.Print("\n", page)
	if results != "" {
		err = errors.Join(err, os.MkdirAll(results, 0o755), os.WriteFile(filepath.Join(results, powerName+".md"), []byte(page), 0o644))
	}
	for _, r := range rounds {
		if r.err != nil {
			err = errors.Join(err, fmt.Errorf("seed %d failed (repeat it with -seed %[1]d; logs in %s): %w", r.seed, r.logs, r.err))
		}
	}
	return err
}

// powerRounds shares the rounds among b.parallel clusters. The error is one of the lab, not of a round.
func (l *lab) powerRounds(ctx context.Context, b batch) ([]powerRound, error) {
	rounds, queue := make([]powerRound, b.repeat), make(chan *powerRound, b.repeat)
	for i := range rounds {
		seed := b.seed + uint64(i)
		rounds[i] = powerRound{seed: seed, plan: drawPowerPlan(seed), err: errors.New("not run")}
		queue <- &rounds[i]
	}
	close(queue)
	var clusters sync.WaitGroup
	errs := make([]error, b.parallel)
	for i := range errs {
		clusters.Go(func() {
			for len(queue) > 0 && errs[i] == nil && ctx.Err() == nil {
				errs[i] = l.useCluster(ctx, queue)
			}
		})
	}
	clusters.Wait()
	return rounds, errors.Join(errs...)
}

// useCluster runs rounds on a new cluster until one fails. The logs are kept if one does, or with -logs.
func (l *lab) useCluster(ctx context.Context, queue <-chan *powerRound) (err error) {
	r, ok := <-queue
	if !ok {
		return nil
	}
	dir, err := os.MkdirTemp(l.keepLogs, "lockstep-power-")
	if err != nil {
		return err
	}
	c := &preparedCluster{installation: installation{bin: l.bin}, writers: map[string]*testdb.Writer{}}
	if c.dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if err := c.setUp(ctx, l.serverVersion()); err != nil {
		r.logs = dir
		return errors.Join(fmt.Errorf("set up a cluster: %w", err), c.close())
	}
	for ; ok; r, ok = <-queue {
		r.err, r.logs = c.round(ctx, r), dir
		l.say("%s", r.row())
		if r.err != nil {
			l.say("seed %d failed, logs in %s: %v", r.seed, dir, r.err)
			return c.close()
		}
	}
	if err := c.close(); err != nil || l.keepLogs != "" {
		return err
	}
	return os.RemoveAll(dir)
}

func (r *powerRound) row() string {
	resumed, primary, passed := "never", r.from, "yes"
	if r.resumed > 0 {
		resumed = fmt.Sprintf("%.1f", r.resumed.Seconds())
	}
	if r.to != r.from {
		primary += " → " + cmp.Or(r.to, "none")
	}
	if r.err != nil {
		passed = "**NO**"
	}
	return fmt.Sprintf("| %d | %s | %s | %d | %s | %s | %d | %d | %s |",
		r.seed, r.plan.lagText(), r.plan.bootText(), r.discarded, primary, resumed, r.acked, r.lost, passed)
}

func powerPage(about report.Report, b batch, rounds []powerRound) string {
	var rows strings.Builder
	var passed, acked, lost int
	for _, r := range rounds {
		rows.WriteString(r.row() + "\n")
		if acked, lost = acked+r.acked, lost+r.lost; r.err == nil {
			passed++
		}
	}
	return fmt.Sprintf(`# Power failures on %s

docs/contributing/lab.md#power-failures describes the method.

Lockstep %s, %s, on %s. Clusters at a time: %d. Load average at the end: %.0f.%s

**%d of %d rounds passed; %d of %d acknowledged rows were lost.**

| seed | lag of R1, R2 | started after (s) | bytes discarded | primary | writes resumed (s) | acknowledged | lost | passed |
|---|---|---|---|---|---|---|---|---|
%s`, about.Server, about.Lockstep, about.Date, about.Machine, min(b.parallel, b.repeat), loadAverage(),
		strings.TrimRight(" "+b.note, " "), passed, len(rounds), lost, acked, &rows)
}
