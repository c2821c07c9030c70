package main

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jmoiron/sqlx"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// dataScenarios are faults of what servers hold and of how they are used.
func dataScenarios() []scenario {
	return []scenario{
		{
			name: "connections", title: "Primary runs out of connections", monitors: 2, moves: never,
			fault:  "an application occupies every connection slot on the primary, including any that is freed, for 30 s, during which a monitor is killed and restarted",
			must:   "no failover",
			server: func(_ *world, _ int, o *serverOptions) { o.MaxConnections = 40 },
			do: func(ctx context.Context, w *world) error {
				taking, stop := context.WithCancel(ctx)
				var wg sync.WaitGroup
				wg.Go(func() { w.takeConnections(taking, w.servers[0]) })
				defer wg.Wait()
				defer stop()
				pause(ctx, 2*time.Second)
				if err := w.restartMonitor(1)(ctx); err != nil {
					return err
				}
				err := w.monitors[1].until(ctx, 20*time.Second, "connects or reports too many connections", func(v monitor.View) bool {
					return hasFault("too_many_connections", "s1")(v) || v.Primary != nil
				})
				pause(ctx, 20*time.Second)
				w.healed()
				return err
			},
		},
		{
			name: "lag", title: "Primary killed, one replica lags", monitors: 2, moves: once, config: []string{`lag_limit = "5s"`},
			fault: "a table lock blocks the applier on s2; kill -9 of the primary 10 s later; after the failover the primary restarts and the lock is released",
			must:  "s2 is reported as lagging and s3 is promoted; if only s2 received the last commit, s2 is promoted after applying its relay log",
			do: func(ctx context.Context, w *world) error {
				held, err := w.holdUp(ctx, 1)
				if err != nil {
					return err
				}
				defer held.release()
				pause(ctx, 10*time.Second)
				if err := w.monitors[0].until(ctx, 5*time.Second, "reports s2 as lagging", labelled("s2", topology.LabelLagging)); err != nil {
					return err
				}
				w.begins()
				if err := sequence(ctx, w, w.kill(0), w.otherThan0(1, held.release), w.replaced0); err != nil {
					return err
				}
				held.release()
				return sequence(ctx, w, w.healing(w.restart(0)))
			},
			after: func(ctx context.Context, w *world) error {
				if w.lagged {
					return endsAt("s2")(ctx, w)
				}
				return endsAt("s3")(ctx, w)
			},
		},
		{
			name: "relay-log", title: "Primary killed, relay logs not yet applied", monitors: 2, moves: once,
			fault: "table locks block the appliers on both replicas; kill -9 of the primary; the locks are released 5 s later, and the primary restarts after the failover",
			must:  "no replica is promoted before it has applied its entire relay log",
			do: func(ctx context.Context, w *world) error {
				a, err := w.holdUp(ctx, 1)
				if err != nil {
					return err
				}
				defer a.release()
				b, err := w.holdUp(ctx, 2)
				if err != nil {
					return err
				}
				defer b.release()
				pause(ctx, 2*time.Second)
				w.begins()
				if err := sequence(ctx, w, w.kill(0), w.appliedBeforeOffered(5*time.Second)); err != nil {
					return err
				}
				a.release()
				b.release()
				return sequence(ctx, w, w.replaced0, w.healing(w.restart(0)))
			},
		},
		{
			name: "delayed", title: "Primary killed, one replica is delayed", monitors: 2, moves: once, delayed: 4, fourth: true,
			fault: "a fourth server, s4, replicates with a one-hour delay (MASTER_DELAY, SOURCE_DELAY) and sends no acknowledgements; kill -9 of the primary; it restarts after the failover",
			must:  "s2 or s3 is promoted, and s4 keeps its delay",
			do: func(ctx context.Context, w *world) error {
				// As the fault acknowledges_in_vain says: it could be the only one that has the last commit.
				return sequence(ctx, w, sql(w.servers[3], "STOP REPLICA", w.flavour.delay, w.flavour.silent, "START REPLICA"),
					func(context.Context) error { pause(ctx, 5*time.Second); w.begins(); return nil },
					w.killAndReturn)
			},
			after: func(ctx context.Context, w *world) error {
				status, err := w.servers[3].ReplicaStatus(ctx)
				if err == nil && status["SQL_Delay"] != "3600" {
					err = fmt.Errorf("the delay of s4 is %q", status["SQL_Delay"])
				}
				return err
			},
		},
		{
			name: "errant", title: "Primary killed, one replica has an errant transaction", monitors: 2, moves: once,
			fault: "a table is created directly on s2; kill -9 of the primary 5 s later; it restarts after the failover",
			must:  "s3 is promoted; s2 is reported and left unchanged until an operator removes the errant transaction",
			do: func(ctx context.Context, w *world) error {
				if err := w.servers[1].Exec(ctx, append(slices.Clone(w.flavour.mayWrite), "CREATE TABLE app.errant (id INT PRIMARY KEY)")...); err != nil {
					return err
				}
				pause(ctx, 5*time.Second)
				w.begins()
				if err := sequence(ctx, w, w.killAndReturn); err != nil {
					return err
				}
				if err := w.leaderUntil(ctx, "reports a fault on s2", func(v monitor.View) bool {
					return hasFault("not_joined", "s2")(v) || hasFault("not_replicating", "s2")(v)
				}); err != nil {
					return err
				}
				w.person("removed the errant transaction from s2 with an unlogged DROP TABLE and " + w.flavour.forgetText)
				w.ended = time.Now()
				if err := w.servers[1].Exec(ctx, slices.Concat([]string{"STOP REPLICA", "SET SESSION sql_log_bin=0"}, w.flavour.mayWrite, []string{"DROP TABLE app.errant"})...); err != nil {
					return err
				}
				return w.flavour.forget(ctx, w.servers[1])
			},
			after: endsAt("s3"),
		},
		{
			name: "disk-full", title: "Primary's disk is full", network: true, monitors: 2, moves: once,
			fault: "the primary's data file system (tmpfs) fills up; space is freed after the failover",
			must:  "the write probe fails, and a replica is promoted",
			stuck: true, // a server retries a write to a full disk only once a minute
			server: func(w *world, i int, o *serverOptions) {
				if i == 0 {
					o.Dir = w.disk + "/s1"
				}
			},
			prepare: func(w *world) (err error) { w.disk, err = w.mountDisk(); return err },
			do: func(ctx context.Context, w *world) error {
				return sequence(ctx, w, w.fillDisk, w.replaced0, w.healing(w.emptyDisk), w.remedy(0))
			},
			cleanup: (*world).unmountDisk,
		},
		{
			name: "by-hand", title: "An operator reconfigures the servers", monitors: 2, moves: never,
			fault: "SET GLOBAL read_only=1 on the primary; STOP REPLICA on s2 and, 10 s later, START REPLICA; s3 is made a replica of s2 for 10 s; RESET REPLICA ALL on s3",
			must:  "no failover; each change stays, and is reported, until the operator hands the server back",
			do: func(ctx context.Context, w *world) error {
				if err := sequence(ctx, w,
					sql(w.servers[0], "SET GLOBAL read_only=1"), w.handBack("read_only_primary", "s1", "resume"), w.writesGoOn,
					sql(w.servers[1], "STOP REPLICA"), waiting(10*time.Second),
					sql(w.servers[1], "START REPLICA"), w.catchUp(1),
					sql(w.servers[2], "STOP REPLICA"), w.catchUp(1),
					sql(w.servers[2], w.changeSource(w.servers[2], 1), "START REPLICA"), waiting(10*time.Second)); err != nil {
					return err
				}
				status, err := w.servers[2].ReplicaStatus(ctx)
				if err == nil && (status["Slave_IO_Running"] != "Yes" || status["Master_Server_Id"] != "2") {
					err = fmt.Errorf("s3 is not replicating from its configured source s2: %v", status)
				}
				return errors.Join(err, sequence(ctx, w, sql(w.servers[2], "STOP REPLICA", "RESET REPLICA ALL"),
					w.healing(w.handBack("not_joined", "s3", "rejoin", "s3"))))
			},
		},
	}
}

// otherThan0 waits until the primary monitor offers another primary, or has begun to make
// one of the i-th server, which lags. That it must only if the server has received what
// no other has; then it gets free.
func (w *world) otherThan0(i int, free func()) step {
	return func(ctx context.Context) error {
		name := w.servers[i].Name()
		if err := w.leaderUntil(ctx, "replaces the primary", func(v monitor.View) bool {
			w.lagged = v.Operations.Running != nil && v.Operations.Running.Kind == operation.Failover && v.Operations.Running.To == name
			return w.lagged || offersOther(v)
		}); err != nil || !w.lagged {
			return err
		}
		had, err := w.servers[i].Received(ctx)
		if err != nil {
			return err
		}
		for j, s := range w.servers {
			if j == 0 || j == i {
				continue
			}
			switch has, err := s.HasGTID(ctx, had); {
			case err != nil:
				return err
			case has:
				return fmt.Errorf("lagging replica %s was chosen for promotion although %s has every transaction that it received: %s", name, s.Name(), had)
			}
		}
		w.say("only %s received the last commit; it must apply its relay log", name)
		free()
		return nil
	}
}

func waiting(d time.Duration) step {
	return func(ctx context.Context) error {
		pause(ctx, d)
		return ctx.Err()
	}
}

func (w *world) writesGoOn(ctx context.Context) error { return w.writing(w.monitors...)(ctx) }

// catchUp waits until a replica has what the first server has now.
func (w *world) catchUp(i int) step {
	return func(ctx context.Context) error {
		pos, err := w.servers[0].GTID(ctx)
		if err != nil {
			return err
		}
		return w.servers[i].WaitGTID(ctx, pos)
	}
}

// takeConnections takes every connection of a server that is free, until ctx ends.
func (w *world) takeConnections(ctx context.Context, s *testdb.Server) {
	var taken []driver.Conn
	for ctx.Err() == nil {
		if c, err := connectSocket(ctx, s); err == nil {
			taken = append(taken, c)
		} else {
			pause(ctx, 20*time.Millisecond)
		}
	}
	w.say("occupied %d connections", len(taken))
	for _, c := range taken {
		_ = c.Close() // whatever became of it
	}
}

// begins makes the measurement begin now, after what leads to the fault.
func (w *world) begins() {
	for _, d := range w.monitors {
		d.writer.ResetGap()
	}
	w.began = time.Now()
}

// held keeps a server from applying rows.
type held struct{ conn *sqlx.Conn }

// holdUp locks the tables that are written to on a replica.
func (w *world) holdUp(ctx context.Context, i int) (*held, error) {
	conn, err := w.servers[i].Root().Connx(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := conn.ExecContext(ctx, "LOCK TABLES app.probe READ, "+table(w.monitors[0])+" READ"); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &held{conn}, nil
}

// appliedBeforeOffered checks for some time that no monitor offers a replica that has not applied what it had
// received. One may be offered meanwhile, because a failover kills the clients that block its applier.
func (w *world) appliedBeforeOffered(period time.Duration) step {
	return func(ctx context.Context) (err error) {
		replicas := w.servers[1:]
		received := make([]string, len(replicas))
		for i, s := range replicas {
			if received[i], err = s.Received(ctx); err != nil {
				return err
			}
		}
		for end := time.Now().Add(period); time.Now().Before(end); pause(ctx, 50*time.Millisecond) {
			for _, d := range w.monitors {
				v, err := d.view(ctx)
				if err != nil {
					return err
				}
				for i, s := range replicas {
					if v.Primary == nil || v.Primary.Name != s.Name() {
						continue
					}
					if applied, err := s.HasGTID(ctx, received[i]); err != nil || !applied {
						return errors.Join(err, fmt.Errorf("%s advertises %s before its relay log is applied", d.name, s.Name()))
					}
				}
			}
		}
		return nil
	}
}

// release ends the locks; it may be called again.
func (h *held) release() {
	if h.conn != nil {
		_, _ = h.conn.ExecContext(context.Background(), "UNLOCK TABLES") // a connection that is gone holds none
		_ = h.conn.Close()
		h.conn = nil
	}
}

func labelled(server string, label string) func(monitor.View) bool {
	return func(v monitor.View) bool {
		return slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool {
			return s.Name == server && slices.Contains(s.State, label)
		})
	}
}

func hasEvidence(evidence topology.Evidence) func(monitor.View) bool {
	return func(v monitor.View) bool {
		return slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool { return s.Evidence == evidence.String() })
	}
}

// leaderUntil waits until the primary monitor's view is as wanted.
func (w *world) leaderUntil(ctx context.Context, what string, ok func(monitor.View) bool) error {
	var v monitor.View
	var err error
	for deadline := time.Now().Add(patience); time.Now().Before(deadline) && ctx.Err() == nil; pause(ctx, 20*time.Millisecond) {
		if v, err = w.leader(ctx); err == nil && ok(v) {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("primary monitor: condition '%s' not met within %v: %v", what, patience, v.Faults), err)
}

// endsAt requires the primary that all end with.
func endsAt(server string) func(ctx context.Context, w *world) error {
	return func(ctx context.Context, w *world) error {
		v, err := w.leader(ctx)
		if err == nil && (v.Primary == nil || v.Primary.Name != server) {
			err = fmt.Errorf("the primary is %v, not %s", v.Primary, server)
		}
		return err
	}
}

type serverOptions = testdb.Options
