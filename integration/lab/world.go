package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

const servers = 3

// world is all that a run of a scenario has started.
type world struct {
	installation
	lab       *lab
	spec      scenario
	seed      uint64
	net       *network // nil on loopback
	servers   []*testdb.Server
	flavour   flavour
	killed    [servers + 2]bool
	at        []*host // of each server; nil on loopback
	monitorAt []*host // the same of each monitor
	monitors  []*daemon
	prober    *prober
	authority authority
	lagged    bool           // that a server that lags is to be promoted
	left      *testdb.Server // that only a new copy of the data would help; nil for none
	disk      string         // where the small file system is
	serving   sync.WaitGroup
	// stopServing ends serveRequests; nil without -heal.
	stopServing context.CancelFunc
	nameServers []*nameServer

	began  time.Time // of the fault
	ended  time.Time // of the fault
	byHand []string
}

func (w *world) say(format string, args ...any) {
	w.lab.say("%-24s "+format, append([]any{w.spec.name}, args...)...)
	w.note(format, args...)
}

// build starts servers, monitors, the prober and the writers.
func (w *world) build(ctx context.Context) error {
	return sequence(ctx, w, w.startServers, w.optional(w.spec.populate), w.replicate, w.enableHealing, w.install,
		w.optional(w.spec.age), w.startMonitors, w.startWriting)
}

// optional is the step for a function that a scenario may lack.
func (w *world) optional(do func(context.Context, *world) error) step {
	return func(ctx context.Context) error {
		if do == nil {
			return nil
		}
		return do(ctx, w)
	}
}

func (w *world) startServers(ctx context.Context) error {
	count := w.spec.size()
	w.at = make([]*host, count)
	w.monitorAt = make([]*host, w.spec.monitors)
	if w.spec.prepare != nil {
		if err := w.spec.prepare(w); err != nil {
			return err
		}
	}
	if w.spec.network {
		if err := w.connectHosts(ctx); err != nil {
			return err
		}
	}
	c, err := w.startStock(ctx, count, testdb.ClusterOptions{
		NoReplication: true,
		Server:        testdb.Options{Version: w.lab.serverVersion()},
		Each: func(i int, o *testdb.Options) {
			if h := w.at[i]; h != nil {
				o.Prefix = h.prefix()
				o.ExtraArgs = append(o.ExtraArgs, "--bind-address=0.0.0.0", "--report-host="+w.hostName(i))
			}
			if w.lab.heal {
				w.lab.copyable(o)
			}
			if w.spec.server != nil {
				w.spec.server(w, i, o)
			}
		}})
	if err != nil {
		return err
	}
	w.servers = c.Servers
	w.flavour, err = flavourOf(ctx, w.servers[0])
	return err
}

// connectHosts makes the network with a host for each server and monitor.
func (w *world) connectHosts(ctx context.Context) (err error) {
	if w.net, err = newNetwork(ctx); err != nil {
		return err
	}
	w.net.jumboFrames = w.spec.jumboFrames
	for i := range w.at {
		if w.at[i], err = w.net.host(ctx, serverName(i), w.spec.wires); err != nil {
			return err
		}
	}
	for i := range w.monitorAt {
		if w.spec.sharedHosts {
			w.monitorAt[i] = w.at[i%len(w.at)]
		} else if w.monitorAt[i], err = w.net.host(ctx, "m"+strconv.Itoa(i+1), w.spec.wires); err != nil {
			return err
		}
	}
	if w.spec.nameServers > 0 {
		return w.startNameServers(ctx)
	}
	if w.spec.names {
		return w.net.names(w.hostNames())
	}
	return nil
}

// hostName is where others reach a server.
func (w *world) hostName(i int) string {
	switch h := w.at[i]; {
	case h == nil:
		return "127.0.0.1"
	case w.spec.names:
		return h.name + ".lab"
	default:
		return h.address
	}
}

// replicate makes the first server the primary of the others.
func (w *world) replicate(ctx context.Context) error {
	if err := w.servers[0].Exec(ctx, probeTable); err != nil {
		return err
	}
	for _, s := range w.servers[1:] {
		if err := s.Exec(ctx, w.changeSource(s, 0), "START REPLICA"); err != nil {
			return err
		}
		if err := s.WaitReplicating(ctx); err != nil {
			return err
		}
	}
	return nil
}

// install configures the monitors and prepares the servers.
func (w *world) install(ctx context.Context) error {
	c := &testdb.Cluster{Servers: w.servers}
	w.console = w.monitorAt[0]
	for i, site := range w.spec.sites {
		w.initFlags = append(w.initFlags, "--site", net.JoinHostPort(w.hostName(i), strconv.Itoa(w.servers[i].Port()))+"="+site)
	}
	if err := w.init(ctx, c, net.JoinHostPort(w.hostName(0), strconv.Itoa(c.Primary().Port()))); err != nil {
		return err
	}
	for i, at := range w.monitorAt {
		d, err := w.newDaemon("m"+strconv.Itoa(i+1), at, slices.Concat(w.lab.config, w.spec.config)...)
		if err != nil {
			return err
		}
		w.monitors = append(w.monitors, d)
	}
	return w.prepare(ctx, c, c.Servers, w.monitors[0].config, "--async="+strconv.FormatBool(w.spec.async))
}

// changeSource makes a server a replica of the i-th.
func (w *world) changeSource(s *testdb.Server, i int) string {
	return s.ChangeSource(w.hostName(i), w.servers[i].Port())
}

// hostNames returns the addresses of the servers by name.
func (w *world) hostNames() map[string]string {
	addresses := map[string]string{}
	for i, h := range w.at {
		addresses[w.hostName(i)] = h.address
	}
	return addresses
}

// startMonitors starts the first and waits until it has settled, then the others.
func (w *world) startMonitors(ctx context.Context) error {
	err := startAll(ctx, w.monitors[:1], func(v monitor.View) bool { return v.Primary != nil && v.Monitor.Role == election.Primary })
	if err != nil {
		return err
	}
	return startAll(ctx, w.monitors[1:], func(v monitor.View) bool {
		return v.Primary != nil && v.Monitor.Role == election.Secondary && v.Tick > 2
	})
}

func startAll(ctx context.Context, monitors []*daemon, ready func(monitor.View) bool) error {
	for _, d := range monitors {
		if err := d.start(); err != nil {
			return err
		}
	}
	for _, d := range monitors {
		if err := d.until(ctx, time.Minute, "is ready", ready); err != nil {
			return err
		}
	}
	return nil
}

// table is that of the writer beside a monitor.
func table(d *daemon) string { return testdb.AppDatabase + ".writes_" + d.name }

// startWriters starts a writer on each monitor's write port, and waits until all of them write.
func (w *world) startWriters(ctx context.Context) error {
	for _, d := range w.monitors {
		if err := w.servers[0].Exec(ctx, testdb.WriterTable(table(d))); err != nil {
			return err
		}
	}
	for _, d := range w.monitors {
		port := func() (string, bool) { return d.writePort, true }
		d.writer = testdb.StartWriter(ctx, port, testdb.WriterOptions{Table: table(d), Timeout: 2 * time.Second, Dial: d.dial})
	}
	return w.writing(w.monitors...)(ctx)
}

func (w *world) startWriting(ctx context.Context) error {
	w.prober = startProber(ctx, w.servers)
	if err := w.startWriters(ctx); err != nil {
		return err
	}
	// Write something that could be lost. Successive seeds spread the fault evenly over the default interval.
	_, phase := math.Modf(float64(w.seed) * math.Phi)
	pause(ctx, time.Second+time.Duration(phase*float64(2*time.Second)))
	return nil
}

// writing waits until the writers beside some monitors get rows acknowledged.
func (w *world) writing(monitors ...*daemon) step {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		var group errgroup.Group
		for _, d := range monitors {
			group.Go(func() error {
				if err := d.writer.WaitAcked(ctx, 20); err != nil {
					return fmt.Errorf("%s's writer: %w", d.name, err)
				}
				return nil
			})
		}
		return group.Wait()
	}
}

// close ends all and removes what was written.
func (w *world) close() error {
	var problems []error
	for _, d := range w.monitors {
		if d.writer != nil {
			d.writer.Stop()
		}
		problems = append(problems, d.close())
	}
	if w.prober != nil {
		w.prober.end()
	}
	if w.stopServing != nil {
		w.stopServing()
	}
	for _, s := range w.nameServers {
		problems = append(problems, s.conn.Close())
	}
	w.serving.Wait()
	for _, s := range w.servers {
		if s != nil {
			problems = append(problems, s.Close())
		}
	}
	if w.net != nil {
		problems = append(problems, w.net.close())
	}
	if w.spec.cleanup != nil {
		problems = append(problems, w.spec.cleanup(w))
	}
	return errors.Join(append(problems, os.RemoveAll(w.dir))...)
}

// logs returns the ends of all logs.
func (w *world) logs() string {
	var b strings.Builder
	if log, err := os.ReadFile(w.path("lab.log")); err == nil {
		fmt.Fprintf(&b, "--- log of the lab\n%s", log)
	}
	for _, d := range w.monitors {
		fmt.Fprintf(&b, "--- log of %s\n%s", d.name, d.log())
	}
	for _, s := range w.servers {
		if s != nil {
			fmt.Fprintf(&b, "--- log of %s\n%s\n", s.Name(), s.LogTail(30))
		}
	}
	return b.String()
}
