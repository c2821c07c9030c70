package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
)

const (
	pollPause = 100 * time.Millisecond
	// A wait is reported after quietWait, and then every reportEvery if its reason has changed.
	quietWait   = 3 * time.Second
	reportEvery = 10 * time.Second
	// briefly bounds a wait for what takes a monitor a few ticks, or its time to settle.
	briefly = time.Minute
)

var errInterrupted = errors.New("interrupted")

// poll calls missing until it returns "". It keeps the run's hold meanwhile, and does not call missing without it.
func (r *Run) poll(ctx context.Context, limit time.Duration, missing func() string) error {
	start, reported := time.Now(), ""
	next := start.Add(quietWait)
	for {
		var why string
		if err := r.hold.keep(ctx); errors.As(err, new(*RefusedError)) {
			return err
		} else if err != nil {
			why = err.Error()
		} else {
			why = missing()
		}
		switch {
		case ctx.Err() != nil:
			return errInterrupted
		case why == "":
			return nil
		case time.Since(start) >= limit:
			return fmt.Errorf("after %v: %s", limit, why)
		case why != reported && why != stale && !time.Now().Before(next):
			r.Report("waiting: " + why)
			reported, next = why, time.Now().Add(reportEvery)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pollPause):
		}
	}
}

const stale = "the monitor has not probed the servers again"

// await returns a view of a settled monitor that meets a condition. Its probes were sent after await was called:
// an older view would still show a server as it was before its restart.
func (r *Run) await(ctx context.Context, limit time.Duration, missing func(view) string) (view, error) {
	return r.awaitAfter(ctx, 0, limit, missing)
}

// awaitAfter is await for probes that are sent after a pause. The limit begins after that pause.
func (r *Run) awaitAfter(ctx context.Context, pause, limit time.Duration, missing func(view) string) (v view, err error) {
	since, hurried := time.Now().Add(pause), false
	err = r.poll(ctx, pause+limit, func() string {
		now, err := r.view(ctx)
		if err == nil && !hurried && !r.askedAt.Before(since) && !now.probedSince(since, r.askedAt) {
			hurried = true
			r.hold.hurry(ctx)
			now, err = r.view(ctx)
		}
		if err != nil {
			return err.Error()
		}
		v = now
		r.relieve(ctx, v)
		if why := v.unsettled(); why != "" || !v.probedSince(since, r.askedAt) {
			return cmp.Or(why, stale)
		}
		return missing(v)
	})
	return v, err
}

func (r *Run) view(ctx context.Context) (view, error) {
	r.askedAt = time.Now()
	v, err := r.Cluster.View(ctx)
	return view{v}, err
}

// look returns the next view of a settled monitor.
func (r *Run) look(ctx context.Context) (view, error) {
	return r.await(ctx, r.brief(), func(view) string { return "" })
}

func (r *Run) brief() time.Duration { return min(r.Patience, briefly) }

// insist repeats a command that can safely be repeated, because the primary monitor may be changing.
func (r *Run) insist(ctx context.Context, c monitor.Command) error {
	return r.poll(ctx, r.brief(), func() string {
		if err := r.Cluster.Command(ctx, c); err != nil {
			return err.Error()
		}
		return ""
	})
}

// operate runs an operation once, when its dry run passes: a server that has just returned may be refused at first.
// The operation is planned anew from later probes, so it can still be refused.
func (r *Run) operate(ctx context.Context, c monitor.Command) error {
	dry, deadline := c, time.Now().Add(r.brief())
	dry.DryRun = true
	for {
		if err := r.insist(ctx, dry); err != nil {
			return err
		}
		if err := r.confirmHold(ctx); err != nil {
			return err
		}
		if err := r.Cluster.Command(ctx, c); !errors.Is(err, ErrNotStarted) || time.Now().After(deadline) {
			return err
		}
		if _, err := r.look(ctx); err != nil {
			return err
		}
	}
}
