package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/integration/lab/report"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// recoverWithin is how long after the end of a fault all must be well again.
const recoverWithin = time.Minute

// runLimit is how long a run may take, with its set-up.
const runLimit = 8 * time.Minute

// run runs a scenario once. An error is that the lab itself did not work; what did
// not hold is in the result.
func (l *lab) run(ctx context.Context, spec scenario, seed uint64) (_ report.Run, err error) {
	w, err := l.newWorld(spec, seed)
	if err != nil {
		return report.Run{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(spec.limit, runLimit))
	defer cancel()
	defer func() { err = errors.Join(err, w.close()) }()
	w.say("starting %d servers and %d monitors", spec.size(), spec.monitors)
	if err := w.build(ctx); err != nil {
		return report.Run{}, fmt.Errorf("%w\n%s", err, w.logs())
	}
	w.say("all writers are running; injecting the fault: %s", spec.fault)
	for _, d := range w.monitors {
		d.writer.ResetGap()
	}
	w.began = time.Now()
	r := report.Run{Seed: seed}
	if err := spec.do(ctx, w); err != nil {
		r.Problems = append(r.Problems, err.Error())
	}
	if w.ended.IsZero() {
		w.healed()
	}
	w.finish(ctx, &r)
	if err := w.keepLogs(); err != nil {
		return r, err
	}
	if len(r.Problems) > 0 {
		w.say("FAILED: %s", strings.Join(r.Problems, "; "))
	}
	return r, ctx.Err()
}

// newWorld makes the directory of a run. The caller closes the world.
func (l *lab) newWorld(spec scenario, seed uint64) (w *world, err error) {
	w = &world{installation: installation{bin: l.bin}, lab: l, spec: spec, seed: seed}
	if spec.baseline {
		w.bin = l.baseline
	}
	w.dir, err = os.MkdirTemp("", "lockstep-lab-")
	return w, err
}

// keepLogs saves the logs if -logs asks for them.
func (w *world) keepLogs() error {
	if w.lab.keepLogs == "" {
		return nil
	}
	return os.WriteFile(fmt.Sprintf("%s/%s-%d.log", w.lab.keepLogs, w.spec.name, w.seed), []byte(w.logs()), 0o600)
}

// healed notes that the fault has ended.
func (w *world) healed() {
	w.ended = time.Now()
	w.say("fault ended after %.1f s", w.ended.Sub(w.began).Seconds())
}

// person notes what somebody had to do.
func (w *world) person(what string) {
	w.say("operator action: %s", what)
	w.byHand = append(w.byHand, what)
}

// finish waits until all is well, and measures.
func (w *world) finish(ctx context.Context, r *report.Run) {
	fail := func(err error) {
		if err != nil {
			r.Problems = append(r.Problems, err.Error())
		}
	}
	primary, err := w.recovered(ctx)
	if err == nil && w.left == nil && w.spec.delayed == 0 {
		// A server that replicates again may not have passed the monitor's checks yet.
		_, err = w.ctl(ctx, "wait", "healthy", "--wait-timeout", recoverWithin.String(), "--server", w.monitors[0].url)
	}
	r.ReplicatesMS = time.Since(w.ended).Milliseconds()
	if err != nil {
		r.ReplicatesMS = -1
		fail(err)
	} else {
		fail(w.writing(w.monitors...)(ctx))
	}
	if w.spec.after != nil {
		fail(w.spec.after(ctx, w))
	}
	for _, d := range w.monitors {
		got := d.writer.Stop()
		r.Writers = append(r.Writers, report.Writer{Name: "beside " + d.name, OutageMS: got.Gap.Milliseconds(), Acked: got.Acked,
			ClosedMS: d.closed.Milliseconds()})
		r.Acked += got.Acked
	}
	probes := w.prober.end()
	r.Path = path(probes, w.names())
	r.TwoWritersMS = (twoWriters(probes) + time.Millisecond - 1).Milliseconds() // rounded up: one row is too many
	r.ByHand, r.Load = w.byHand, loadAverage()
	if primary != nil {
		fail(w.check(ctx, primary, probes, r))
	}
	if r.Lost > 0 && !w.spec.async {
		fail(fmt.Errorf("%d acknowledged rows are missing", r.Lost))
	}
	if r.TwoWritersMS > 0 {
		fail(fmt.Errorf("two servers accepted writes for %d ms", r.TwoWritersMS))
	}
	fail(w.spec.moved(r.Path))
}

func (w *world) names() []string {
	var names []string
	for _, s := range w.servers {
		names = append(names, s.Name())
	}
	return names
}

// recovered waits until all monitors offer one primary and every other server
// replicates from it, as the servers themselves say.
func (w *world) recovered(ctx context.Context) (*testdb.Server, error) {
	var lack, pos string
	within := recoverWithin
	if w.lab.heal {
		within *= 3 // a restart and a rebuild may come first
	}
	for deadline := w.ended.Add(within); time.Now().Before(deadline) && ctx.Err() == nil; pause(ctx, 20*time.Millisecond) {
		var primary *testdb.Server
		if primary, lack = w.well(ctx); lack != "" {
			if w.seedAnew(ctx) {
				deadline = w.ended.Add(recoverWithin)
			}
			continue
		}
		var err error
		if pos == "" {
			// What threads say of themselves can be old: they run on a dead connection.
			pos, err = primary.GTID(ctx)
		}
		if err != nil {
			lack = err.Error()
		} else if lack = w.behind(ctx, primary, pos); lack == "" {
			return primary, nil
		}
	}
	text := "cluster did not recover within " + within.String() + ": " + lack
	for _, d := range w.monitors {
		if v, err := d.view(ctx); err == nil {
			text += fmt.Sprintf("; %s: %s (%s; %s; faults %v)", d.name, v.Reason, v.Monitor.Reason, v.Operations.Pending, v.Faults)
		}
	}
	return nil, errors.New(text)
}

// behind names a replica that has not applied a position.
func (w *world) behind(ctx context.Context, primary *testdb.Server, pos string) string {
	for i, s := range w.servers {
		if s == primary || s == w.left || w.spec.delayed == i+1 {
			continue
		}
		switch reached, err := s.HasGTID(ctx, pos); {
		case err != nil:
			return err.Error()
		case !reached:
			return s.Name() + " has not reached " + pos
		}
	}
	return ""
}

// well returns the primary, or what is not well.
func (w *world) well(ctx context.Context) (_ *testdb.Server, lack string) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var primary *testdb.Server
	for _, d := range w.monitors {
		v, err := d.view(ctx)
		switch {
		case err != nil:
			return nil, err.Error()
		case v.Primary == nil:
			return nil, d.name + " advertises no primary"
		case primary != nil && primary.Name() != v.Primary.Name:
			return nil, "the monitors advertise different primaries"
		}
		primary = w.server(v.Primary.Name)
	}
	for _, s := range w.servers {
		if s == w.left {
			continue
		}
		if lack := replicates(ctx, s, primary); lack != "" {
			return nil, s.Name() + " " + lack
		}
	}
	return primary, ""
}

func (w *world) server(name string) *testdb.Server {
	for _, s := range w.servers {
		if s.Name() == name {
			return s
		}
	}
	return nil
}

// replicates returns why a server is not as it should be.
func replicates(ctx context.Context, s, primary *testdb.Server) string {
	if !s.Running() {
		return "is not running"
	}
	readOnly, err := s.QueryString(ctx, "SELECT @@read_only")
	if err != nil {
		return err.Error()
	}
	status, err := s.ReplicaStatus(ctx)
	switch {
	case err != nil:
		return err.Error()
	case s == primary && readOnly != "0":
		return "is the primary but is read-only"
	case s == primary && status["Slave_IO_Running"] == "Yes":
		return "is the primary but is still replicating"
	case s == primary:
		return ""
	case readOnly == "0":
		return "is writable but is not the primary"
	case status["Slave_IO_Running"] != "Yes" || status["Slave_SQL_Running"] != "Yes":
		return fmt.Sprintf("is not replicating: IO %q %q, SQL %q %q", status["Slave_IO_Running"], status["Last_IO_Error"], status["Slave_SQL_Running"], status["Last_SQL_Error"])
	case status["Master_Server_Id"] != strconv.FormatUint(uint64(primary.ServerID()), 10):
		return "replicates from server_id " + status["Master_Server_Id"]
	}
	return ""
}

// check looks on the primary for all rows that were acknowledged, to the writers
// and to the prober, and on the replicas after they have what the primary has.
func (w *world) check(ctx context.Context, primary *testdb.Server, probes [][]probe, r *report.Run) error {
	lostProbes, err := lostProbes(ctx, primary, w.servers, probes)
	if err != nil {
		return err
	}
	r.Lost = lostProbes
	for _, d := range w.monitors {
		lost, twice, _, err := d.writer.Check(ctx, primary)
		if err != nil {
			return err
		}
		r.Lost += len(lost)
		if len(twice) > 0 {
			return fmt.Errorf("%d rows of %s's writer were written twice", len(twice), d.name)
		}
	}
	pos, err := primary.GTID(ctx)
	if err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for i, s := range w.servers {
		if s == primary || s == w.left || w.spec.delayed == i+1 {
			continue
		}
		if err := s.WaitGTID(wait, pos); err != nil {
			return err
		}
		for _, d := range w.monitors {
			lost, _, _, err := d.writer.Check(ctx, s)
			if err != nil {
				return err
			}
			if len(lost) > 0 && r.Lost == 0 {
				return fmt.Errorf("%s lacks %d acknowledged rows that the primary has", s.Name(), len(lost))
			}
		}
	}
	return nil
}

// lostProbes counts the acknowledged rows of the prober that a server lacks.
func lostProbes(ctx context.Context, on *testdb.Server, servers []*testdb.Server, probes [][]probe) (int, error) {
	lost := 0
	for i, s := range servers {
		var there []int
		if err := on.Root().SelectContext(ctx, &there, "SELECT n FROM app.probe WHERE server = ?", s.ServerID()); err != nil {
			return 0, err
		}
		has := map[int]bool{}
		for _, n := range there {
			has[n] = true
		}
		for n, p := range probes[i] {
			if p.ok && !has[n] {
				lost++
			}
		}
	}
	return lost, nil
}

// loadAverage is that of the last minute, or 0 where it is not known.
func loadAverage() float64 {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return 0
	}
	var load float64
	_, _ = fmt.Sscan(string(text), &load)
	return load
}
