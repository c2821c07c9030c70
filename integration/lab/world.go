package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

const servers = 3

// world is all that a run of a scenario has started.
type world struct {
	lab       *lab
	spec      scenario
	seed      uint64
	dir       string
	net       *network // nil on loopback
	servers   []*testdb.Server
	flavour   flavour
	killed    [servers + 1]bool
	at        []*host  // of each server; nil on loopback
	addresses []string // of each server, as monitors have them
	monitors  []*daemon
	prober    *prober
	authority authority
	lagged    bool           // that a server that lags is to be promoted
	left      *testdb.Server // that only a new copy of the data would help; nil for none
	disk      string         // where the small file system is
	following sync.WaitGroup
	unfollow  context.CancelFunc
	// stopServing ends serveRequests; nil without -heal.
	stopServing context.CancelFunc

	mu    sync.Mutex
	known map[string]string // addresses by name, where there are names

	began  time.Time // of the fault
	ended  time.Time // of the fault
	byHand []string
}

func (w *world) say(format string, args ...any) {
	w.lab.say("%-24s "+format, append([]any{w.spec.name}, args...)...)
}

// build starts servers, monitors, the prober and the writers.
func (w *world) build(ctx context.Context) error {
	for _, step := range []func(context.Context) error{w.startServers, w.replicate, w.enableHealing, w.startMonitors, w.startWriting} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) startServers(ctx context.Context) error {
	count := w.spec.size()
	w.at = make([]*host, count)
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
	c, err := testdb.StartCluster(ctx, count, testdb.ClusterOptions{
		NoReplication: true,
		Server:        testdb.Options{Version: w.lab.version, Operate: true, Backend: testdb.BackendProcess},
		Each: func(i int, o *testdb.Options) {
			if !w.spec.async {
				o.ExtraArgs = append(testdb.SemiSyncArgs(w.lab.version), "--read-only=1", "--loose-slave-net-timeout=15", "--loose-replica-net-timeout=15")
			}
			if h := w.at[i]; h != nil {
				o.Prefix = h.prefix()
				o.ExtraArgs = append(o.ExtraArgs, "--bind-address=0.0.0.0", "--report-host="+h.address)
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
	for i, s := range w.servers {
		w.addresses = append(w.addresses, net.JoinHostPort(w.hostName(i), strconv.Itoa(s.Port())))
	}
	w.flavour, err = flavourOf(ctx, w.servers[0])
	return err
}

// connectHosts makes the network with a host for each server and monitor.
func (w *world) connectHosts(ctx context.Context) (err error) {
	if w.net, err = newNetwork(ctx); err != nil {
		return err
	}
	for i := range w.at {
		if w.at[i], err = w.net.host(ctx, "s"+strconv.Itoa(i+1), w.spec.wires); err != nil {
			return err
		}
	}
	for i := range w.spec.monitors {
		if _, err := w.net.host(ctx, "m"+strconv.Itoa(i+1), w.spec.wires); err != nil {
			return err
		}
	}
	if w.spec.names {
		return w.net.names(w.setNames(true))
	}
	return nil
}

// hostName is where others reach a server.
func (w *world) hostName(i int) string {
	switch h := w.at[i]; {
	case h == nil:
		return "127.0.0.1"
	case w.spec.names:
		return w.servers[i].Name() + ".lab"
	default:
		return h.address
	}
}

// replicate makes the first server the primary of the others, semi-synchronously.
func (w *world) replicate(ctx context.Context) error {
	p := w.servers[0]
	if err := p.Exec(ctx, "SET GLOBAL read_only = 0", probeTable, "CREATE DATABASE lockstep",
		"CREATE TABLE lockstep.heartbeat (id INT PRIMARY KEY, at DATETIME(6))"); err != nil {
		return err
	}
	for i, s := range w.servers[1:] {
		if err := s.Exec(ctx, "SET GLOBAL read_only = 1", w.changeSource(s, 0), "START REPLICA"); err != nil {
			return err
		}
		if err := s.WaitReplicating(ctx); err != nil {
			return fmt.Errorf("s%d: %w", i+2, err)
		}
	}
	if w.spec.async {
		return nil
	}
	return (&testdb.Cluster{Servers: w.servers}).EnableSemiSync(ctx)
}

// changeSource makes a server a replica of the i-th.
func (w *world) changeSource(s *testdb.Server, i int) string {
	return s.ChangeSource(w.hostName(i), w.servers[i].Port())
}

// setNames says whether the names of the servers are known, and returns those that are.
func (w *world) setNames(known bool) map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.known = map[string]string{}
	for _, h := range w.at {
		if known {
			w.known[h.name+".lab"] = h.address
		}
	}
	return w.known
}

// dial connects from beside a monitor, and resolves names as is done there.
func (w *world) dial(d *daemon) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		name, port, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		if net.ParseIP(name) == nil {
			w.mu.Lock()
			address, ok := w.known[name]
			w.mu.Unlock()
			if !ok {
				return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
			}
			addr = net.JoinHostPort(address, port)
		}
		return d.dial(ctx, network, addr)
	}
}

// startMonitors starts the first and waits until it has settled, then the others.
func (w *world) startMonitors(ctx context.Context) error {
	for i := range w.spec.monitors {
		var at *host
		if w.net != nil {
			at = w.net.hosts[len(w.servers)+i]
		}
		d, err := w.newDaemon("m"+strconv.Itoa(i+1), at)
		if err != nil {
			return err
		}
		w.monitors = append(w.monitors, d)
		if err := d.start(); err != nil {
			return err
		}
		ready := func(v monitor.View) bool { return v.Primary != nil && v.Monitor.Role == election.Primary }
		if i > 0 {
			ready = func(v monitor.View) bool {
				return v.Primary != nil && v.Monitor.Role == election.Secondary && v.Tick > 2
			}
		}
		if err := d.until(ctx, 60*time.Second, "is ready", ready); err != nil {
			return err
		}
	}
	return nil
}

// table is that of the writer beside a monitor.
func table(d *daemon) string { return testdb.AppDatabase + ".writes_" + d.name }

func (w *world) startWriting(ctx context.Context) error {
	for _, d := range w.monitors {
		if err := w.servers[0].Exec(ctx, testdb.WriterTable(table(d))); err != nil {
			return err
		}
	}
	w.prober = startProber(ctx, w.servers)
	following, unfollow := context.WithCancel(ctx)
	w.unfollow = unfollow
	for _, d := range w.monitors {
		w.following.Go(func() { d.follow(following) })
		d.writer = testdb.StartWriter(ctx, d.target, testdb.WriterOptions{Table: table(d), Timeout: 2 * time.Second, Dial: d.untilReplaced(w.dial(d))})
	}
	if err := w.writing(w.monitors...)(ctx); err != nil {
		return err
	}
	// Write something that could be lost. Successive seeds spread the fault evenly over the monitors' interval.
	_, phase := math.Modf(float64(w.seed) * math.Phi)
	pause(ctx, time.Second+time.Duration(phase*float64(w.timing().interval)))
	return nil
}

// timing is that of the monitors in this run.
func (w *world) timing() timing {
	t, l := w.spec.timing, w.lab
	return timing{cmp.Or(t.interval, l.interval), cmp.Or(t.timeout, l.timeout), cmp.Or(t.delay, l.delay)}
}

// writing waits until the writers beside some monitors get rows acknowledged.
func (w *world) writing(monitors ...*daemon) step {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		for _, d := range monitors {
			if err := d.writer.WaitAcked(ctx, 20); err != nil {
				return fmt.Errorf("%s's writer: %w", d.name, err)
			}
		}
		return nil
	}
}

// close ends all and removes what was written.
func (w *world) close() error {
	var problems []error
	if w.unfollow != nil {
		w.unfollow()
	}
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
	w.following.Wait()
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

// path returns that of a file of the run.
func (w *world) path(name string) string { return filepath.Join(w.dir, name) }
