package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/fdbudget"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/publish"
)

// newMonitor makes a monitor from its part of the configuration.
func newMonitor(c config.Cluster, opts ...monitor.Option) (*monitor.Monitor, error) {
	cfg, err := wiring.Config(c, version)
	if err != nil {
		return nil, err
	}
	return monitor.New(cfg, opts...)
}

// group runs one monitor a cluster and follows changes of the configuration.
type group struct {
	ctx  context.Context
	log  zerolog.Logger
	fail chan error
	// brake bounds the automatic failovers of all clusters.
	brake monitor.Brake
	// tell is called with every event.
	tell func(publish.Event)
	// publish publishes the primary of a monitor until the context ends.
	publish func(context.Context, *monitor.Monitor)
	// drive drives the proxies that are drained at the end. Its context ends before the monitor stops.
	drive func(context.Context, *monitor.Monitor)
	// descriptors keeps clients from taking the file descriptors of the monitors.
	descriptors *fdbudget.Budget
	ports       *ports

	mu  sync.Mutex
	run []*member
	// index is the position in run of each cluster.
	index map[string]int
}

type member struct {
	cfg    config.Cluster
	mon    *monitor.Monitor
	cancel context.CancelFunc
	done   chan struct{}
	told   chan struct{} // closed when its last event was told
	// release drains its proxies and takes them offline. That needs the monitor, which alone knows that the primary still is one.
	release func()
}

func newGroup(ctx context.Context, log zerolog.Logger) *group {
	descriptors := fdbudget.New(fdbudget.ProcessLimit())
	return &group{ctx: ctx, log: log, fail: make(chan error, 1), descriptors: descriptors, ports: newPorts(descriptors, log),
		tell: func(publish.Event) {}, publish: func(context.Context, *monitor.Monitor) {},
		drive: func(context.Context, *monitor.Monitor) {}}
}

// monitors lists the monitors that run.
func (g *group) monitors() []*monitor.Monitor {
	g.mu.Lock()
	defer g.mu.Unlock()
	out := make([]*monitor.Monitor, 0, len(g.run))
	for _, m := range g.run {
		if m != nil { // else it is about to start
			out = append(out, m.mon)
		}
	}
	return out
}

// named returns the running monitor of a cluster, nil for none.
func (g *group) named(cluster string) *monitor.Monitor {
	g.mu.Lock()
	defer g.mu.Unlock()
	if i, ok := g.index[cluster]; ok && g.run[i] != nil {
		return g.run[i].mon
	}
	return nil
}

// viewOf returns the present view of a cluster, which is empty if no monitor runs for it.
func (g *group) viewOf(cluster string) monitor.View {
	if m := g.named(cluster); m != nil {
		return m.View()
	}
	return monitor.View{}
}

// apply makes the running monitors match clusters. All are made before any
// running one is touched, so that an error changes nothing.
func (g *group) apply(clusters []config.Cluster) error {
	fresh := make([]*monitor.Monitor, len(clusters))
	problems := make([]error, len(clusters))
	for i, c := range clusters {
		options := []monitor.Option{monitor.WithLogger(g.log), monitor.WithBrake(&g.brake)}
		if running := g.named(c.Name); running != nil {
			options = append(options, monitor.InPlaceOf(running))
		}
		fresh[i], problems[i] = newMonitor(c, options...)
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	g.mu.Lock()
	before := map[string]*member{}
	for _, m := range g.run {
		before[m.cfg.Name] = m
	}
	g.mu.Unlock()
	for i, c := range clusters {
		if old := before[c.Name]; old != nil {
			problems[i] = cmp.Or(fresh[i].CheckPrimary(g.ctx, old.mon), fresh[i].CheckAccounts(g.ctx, old.mon))
		}
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	if err := g.ports.apply(clusters); err != nil {
		return err
	}
	g.reserveDescriptors(clusters)
	index := make(map[string]int, len(clusters))
	run := make([]*member, len(clusters))
	renewed := make([]*member, len(clusters))
	for i, c := range clusters {
		index[c.Name], run[i] = i, before[c.Name]
		if run[i] == nil {
			continue
		}
		delete(before, c.Name)
		if g.adjust(run[i], c) {
			run[i].cfg = c
		} else {
			renewed[i] = run[i]
		}
	}
	g.mu.Lock()
	g.run, g.index = run, index
	g.mu.Unlock()
	// A monitor may take long to withdraw what it has published: no other cluster waits for that.
	var gone, changes sync.WaitGroup
	for _, old := range before {
		gone.Go(old.stop)
	}
	next := time.Now()
	for i, c := range clusters {
		if run[i] != nil && renewed[i] == nil {
			continue
		}
		at := next
		next = next.Add(startGap)
		changes.Go(func() {
			if renewed[i] != nil {
				time.Sleep(time.Until(at)) // the old monitor works until its turn
				renewed[i].stop()
			} else {
				gone.Wait() // a cluster that was renamed has the same locks
			}
			m := g.start(c, fresh[i], at)
			g.mu.Lock()
			defer g.mu.Unlock()
			run[i] = m
		})
	}
	changes.Wait()
	gone.Wait()
	return nil
}

// adjust applies a change to a running monitor if that needs no new connection.
func (g *group) adjust(m *member, c config.Cluster) bool {
	for _, s := range m.mon.View().Servers {
		if m.cfg.ServerAt(s.Address).TLS != c.ServerAt(s.Address).TLS {
			return false
		}
	}
	cfg, err := wiring.Config(c, version)
	if err != nil {
		return false
	}
	err = m.mon.Reconfigure(cfg)
	if err != nil {
		g.log.Warn().Str("event", "restarting_monitor").Str("cluster", c.Name).Str("reason", err.Error()).
			Msg("the monitor restarts for the new configuration; its locks are released and taken again")
	}
	return err == nil
}

// startGap separates the starts of monitors. Thousands that connect at once all time out, retry together and
// never catch up.
const startGap = 5 * time.Millisecond

// start runs a monitor from the given time on.
func (g *group) start(c config.Cluster, m *monitor.Monitor, at time.Time) *member {
	ctx, cancel := context.WithCancel(g.ctx)
	out := &member{cfg: c, mon: m, cancel: cancel, done: make(chan struct{}), told: make(chan struct{})}
	following, ended := context.WithCancel(context.WithoutCancel(g.ctx))
	driving, endDriving := context.WithCancel(following)
	var driven sync.WaitGroup
	driven.Go(func() { g.drive(driving, m) })
	out.release = func() {
		endDriving()
		driven.Wait()
	}
	go func() {
		defer close(out.told)
		defer out.release()
		var wg sync.WaitGroup
		wg.Go(func() { g.publish(following, m) })
		wg.Go(func() { g.ports.follow(following, m) })
		publish.Follow(following, m, g.log, g.tell)
		wg.Wait()
	}()
	go func() {
		defer close(out.done)
		defer ended()
		select {
		case <-time.After(time.Until(at)):
		case <-ctx.Done():
		}
		if err := m.Run(ctx); err != nil {
			select {
			case g.fail <- fmt.Errorf("cluster %s: %w", c.Name, err):
			default:
			}
		}
	}()
	return out
}

// drain moves the clients off the ports and the proxies, while the monitors still run.
func (g *group) drain() {
	var draining sync.WaitGroup
	g.mu.Lock()
	for _, m := range g.run {
		draining.Go(m.release)
	}
	g.mu.Unlock()
	g.ports.drain()
	draining.Wait()
}

func (m *member) stop() {
	m.release()
	m.cancel()
	<-m.done
	<-m.told
}

// wait closes the ports, and waits for all monitors to have released their locks and for their last events.
func (g *group) wait() {
	g.ports.close()
	g.mu.Lock()
	run := g.run
	g.mu.Unlock()
	for _, m := range run {
		<-m.done
		<-m.told
	}
}
