package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jmoiron/sqlx"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

const (
	crowdName    = "crowd"
	crowdDaemons = 60
	// crowdPoll is long, because the lab asks every daemon on the cores that it measures.
	crowdPoll = 250 * time.Millisecond
	// crowdStall is for how long the primary is frozen, and crowdWatch for how long the connections are counted afterwards.
	crowdStall, crowdWatch = 2 * time.Second, 5 * time.Second
)

// measureCrowd starts many daemons at once, and prints how long they need. The runs of -baseline alternate with the others.
func (l *lab) measureCrowd(ctx context.Context, daemons, repeat int) error {
	spec := scenario{name: crowdName, monitors: daemons, server: func(_ *world, _ int, o *serverOptions) { o.MaxConnections = 1000 }}
	specs := []scenario{spec}
	if l.baseline != "" {
		specs, _ = withBaseline(specs)
	}
	rows := []string{
		"| Run | Daemons | All have confirmed a row | All are ready and list all | Sent to the servers until then " +
			"| Most connections after a stall |",
		"|---|---|---|---|---|---|",
	}
	var problems []error
	for run, spec := range slices.Repeat(specs, repeat) {
		row, err := l.runCrowd(ctx, spec, uint64(1+run/len(specs)))
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", spec.name, err))
		}
		if row != "" {
			rows = append(rows, row)
		}
	}
	fmt.Printf("\n%s\n", strings.Join(rows, "\n"))
	return errors.Join(problems...)
}

// runCrowd returns a row of the results, unless the daemons have not become ready.
func (l *lab) runCrowd(ctx context.Context, spec scenario, number uint64) (row string, err error) {
	w, err := l.newWorld(spec, number)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, runLimit)
	defer cancel()
	defer func() { err = errors.Join(err, w.keepLogs(), w.close()) }()
	if err := sequence(ctx, w, w.startServers, w.replicate, w.install); err != nil {
		return "", err
	}
	w.say("starting %d daemons", spec.monitors)
	serving, ready, err := w.startCrowd(ctx)
	if err != nil {
		return "", err
	}
	received, err := w.bytesReceived(ctx)
	if err != nil {
		return "", err
	}
	w.say("all served after %.1f s, and were ready after %.1f s; stalling the primary", serving.Seconds(), ready.Seconds())
	most, err := w.stallCrowd(ctx)
	return fmt.Sprintf("| %s | %d | %.1f s | %.1f s | %d MB | %d |",
		spec.name, spec.monitors, serving.Seconds(), ready.Seconds(), received/1e6, most), err
}

// startCrowd returns how long it takes until every daemon has confirmed a row, and until every daemon has also been ready.
func (w *world) startCrowd(ctx context.Context) (serving, ready time.Duration, err error) {
	began := time.Now()
	for _, d := range w.monitors {
		if err := d.start(); err != nil {
			return 0, 0, err
		}
	}
	var writers errgroup.Group
	for i, d := range w.monitors {
		writers.Go(func() error { return d.confirmRow(ctx, i) })
	}
	if err := writers.Wait(); err != nil {
		return 0, 0, err
	}
	serving = time.Since(began)
	_, err = w.readyCrowd(ctx)
	return serving, time.Since(began), err
}

// confirmRow tries to insert a row through the write port until that succeeds.
func (d *daemon) confirmRow(ctx context.Context, n int) error {
	db, err := sqlx.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/", testdb.AppUser, testdb.AppPassword, d.writePort))
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	for ; ctx.Err() == nil; pause(ctx, crowdPoll) {
		if _, err = db.ExecContext(ctx, fmt.Sprintf("REPLACE INTO app.probe VALUES (0, %d)", n)); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%s confirmed no row: %w", d.name, errors.Join(err, ctx.Err()))
}

// readyCrowd waits until each daemon in turn is ready and lists all daemons. It returns the names of those that lead.
func (w *world) readyCrowd(ctx context.Context) (leaders []string, err error) {
	for _, d := range w.monitors {
		var role election.Role
		err := d.until(ctx, healWithin, "is ready and lists all daemons", func(v monitor.View) bool {
			role = v.Monitor.Role
			return v.Readiness.Ready && len(v.Monitors) == len(w.monitors)
		})
		if err != nil {
			return nil, err
		}
		if role != election.Secondary {
			leaders = append(leaders, d.name)
		}
	}
	return leaders, nil
}

// bytesReceived is the sum over all servers since they started.
func (w *world) bytesReceived(ctx context.Context) (sum int64, err error) {
	for _, s := range w.servers {
		var name string
		var bytes int64
		if err := s.Root().QueryRowContext(ctx, "SHOW GLOBAL STATUS LIKE 'Bytes_received'").Scan(&name, &bytes); err != nil {
			return 0, err
		}
		sum += bytes
	}
	return sum, nil
}

// stallCrowd freezes the primary briefly, and returns the most connections that the daemons then had to one server.
// They must keep to their allowance, and settle with one leader.
func (w *world) stallCrowd(ctx context.Context) (most int, err error) {
	if err := w.servers[0].Freeze(); err != nil {
		return 0, err
	}
	pause(ctx, crowdStall)
	if err := w.servers[0].Thaw(); err != nil {
		return 0, err
	}
	const count = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = ?"
	user := strings.Trim(valueOf(w.draft, "user"), `"`)
	for end := time.Now().Add(crowdWatch); time.Now().Before(end); pause(ctx, crowdPoll) {
		for _, s := range w.servers {
			var connections int
			if err := s.Root().GetContext(ctx, &connections, count, user); err != nil {
				return most, err
			}
			most = max(most, connections)
		}
	}
	if allowed := allowance.PerDaemon*len(w.monitors) + allowance.Reserve; most < len(w.monitors) || most > allowed {
		return most, fmt.Errorf("the daemons had %d connections to one server, expected %d to %d", most, len(w.monitors), allowed)
	}
	leaders, err := w.readyCrowd(ctx)
	if err == nil && len(leaders) != 1 {
		err = fmt.Errorf("expected one primary monitor, but there are %v", leaders)
	}
	return most, err
}
