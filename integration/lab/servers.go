package main

import (
	"context"
	"syscall"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// patience is how long a failover may take before it is taken for one that never comes.
const patience = 90 * time.Second

// serverScenarios are faults of a server's process.
func serverScenarios() []scenario {
	return []scenario{
		{
			name: "kill", title: "Primary killed", monitors: 2, moves: once,
			fault: "kill -9 of the primary; it restarts after the failover",
			must:  "a replica is promoted, and the former primary rejoins as a replica",
			do:    func(ctx context.Context, w *world) error { return w.killAndReturn(ctx) },
		},
		{
			name: "shutdown", title: "Primary shut down", monitors: 2, moves: once,
			fault: "SIGTERM to the primary, without a switchover; it restarts after the failover",
			must:  "a replica is promoted, and the former primary rejoins as a replica",
			do: func(ctx context.Context, w *world) error {
				return sequence(ctx, w, w.servers[0].Stop, w.replaced0, w.healing(w.restart(0)))
			},
		},
		{
			name: "crash-loop", title: "Primary crashes repeatedly", monitors: 2, moves: atMostOnce,
			fault: "kill -9 and immediate restart of the primary, six times, with 2 s of uptime in between",
			must:  "at most one failover",
			do: func(ctx context.Context, w *world) error {
				for range 6 {
					if err := sequence(ctx, w, w.kill(0), w.restart(0)); err != nil {
						return err
					}
					pause(ctx, 2*time.Second)
				}
				w.healed()
				return nil
			},
		},
		{
			name: "sigstop", title: "Primary freezes", monitors: 2, moves: once,
			fault: "SIGSTOP freezes the primary: its connections stay open but it does not respond; SIGCONT after the failover",
			must:  "a replica is promoted",
			do: func(ctx context.Context, w *world) error {
				return sequence(ctx, w, w.freeze, w.replaced0, w.writing(w.monitors...), w.healing(w.thaw), w.remedy(0))
			},
		},
		{
			name: "all-monitors", title: "All monitors crash", monitors: 3, moves: never,
			fault: "kill -9 of all three monitors at once; all are restarted 2 s later",
			must:  "no failover",
			do: func(ctx context.Context, w *world) error {
				for _, d := range w.monitors {
					if err := d.kill(); err != nil {
						return err
					}
				}
				pause(ctx, 2*time.Second)
				for _, d := range w.monitors {
					if err := d.start(); err != nil {
						return err
					}
				}
				w.healed()
				return nil
			},
		},
		{
			name: "monitor-frozen", title: "Primary monitor frozen", monitors: 2, moves: once,
			fault: "SIGSTOP freezes the primary monitor; kill -9 of the primary 3 s later; once the other monitor advertises a new primary, the monitor resumes (SIGCONT) and the server restarts",
			must:  "the monitor that resumes with a stale view neither advertises the former primary nor changes anything",
			do: func(ctx context.Context, w *world) error {
				if err := w.monitors[0].signal(syscall.SIGSTOP); err != nil {
					return err
				}
				pause(ctx, 3*time.Second)
				return sequence(ctx, w, w.kill(0),
					func(ctx context.Context) error { return w.replaced(ctx, w.monitors[1]) },
					w.healing(func(context.Context) error { return w.monitors[0].signal(syscall.SIGCONT) }), w.restart(0))
			},
		},
	}
}

// step is something to do that can fail.
type step func(ctx context.Context) error

// sequence does one step after the other.
func sequence(ctx context.Context, _ *world, steps ...step) error {
	for _, s := range steps {
		if err := s(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) kill(i int) step {
	return func(context.Context) error {
		w.killed[i] = true
		return w.servers[i].Kill()
	}
}

func (w *world) freeze(context.Context) error { return w.servers[0].Freeze() }

func (w *world) thaw(context.Context) error { return w.servers[0].Thaw() }

func (w *world) restart(i int) step {
	return func(ctx context.Context) error { return w.servers[i].Restart(ctx) }
}

// healing notes that the fault ends, and ends it.
func (w *world) healing(s step) step {
	return func(ctx context.Context) error {
		w.healed()
		if s == nil {
			return nil
		}
		return s(ctx)
	}
}

// killAndReturn kills the primary and starts it again when it has been replaced.
func (w *world) killAndReturn(ctx context.Context) error {
	return sequence(ctx, w, w.kill(0), w.replaced0, w.healing(w.restart(0)))
}

// offersOther is true of a view that offers another primary than s1.
func offersOther(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != "s1" }

// replaced0 waits until all monitors offer another primary than s1.
func (w *world) replaced0(ctx context.Context) error { return w.replaced(ctx, w.monitors...) }

// replaced waits until some monitors offer another primary than s1.
func (w *world) replaced(ctx context.Context, monitors ...*daemon) error {
	for _, d := range monitors {
		if err := d.until(ctx, patience, "advertises a new primary", offersOther); err != nil {
			return err
		}
	}
	w.say("the primary has been replaced, %.1f s after the fault began", time.Since(w.began).Seconds())
	return nil
}

// sql runs statements as root on a server.
func sql(s *testdb.Server, statements ...string) step {
	return func(ctx context.Context) error { return s.Exec(ctx, statements...) }
}
