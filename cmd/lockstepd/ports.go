package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/fdbudget"
	"github.com/lockstep-ha/lockstep/internal/app/forward"
	"github.com/lockstep-ha/lockstep/monitor"
)

// errListen marks a port that could not be opened, which need not be a fault of the configuration.
var errListen = errors.New("cannot listen")

// ports keeps the write and read ports in line with the configuration. Every cluster has a
// forwarder, even without a listener, so that a reload can add or move a port and cut nothing.
type ports struct {
	budget  *fdbudget.Budget
	log     zerolog.Logger
	sockets *sockets
	closing sync.WaitGroup

	mu         sync.Mutex
	forwarders map[string]*forward.Forwarder
	listeners  map[binding]*portListener
}

type binding struct {
	cluster string
	port    forward.Port
	address string
}

type portListener struct {
	net.Listener
	accepting sync.WaitGroup
}

func newPorts(budget *fdbudget.Budget, log zerolog.Logger) *ports {
	return &ports{budget: budget, log: log, sockets: &sockets{log: log}, listeners: map[binding]*portListener{}}
}

// apply opens and closes ports. After an error the previous ports are open again.
func (p *ports) apply(clusters []config.Cluster) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	previous, wanted := map[binding]bool{}, map[binding]bool{}
	for b := range p.listeners {
		previous[b] = true
	}
	forwarders := map[string]*forward.Forwarder{}
	for _, c := range clusters {
		f := p.forwarders[c.Name]
		if f == nil {
			f = forward.New(c.Name, p.budget, p.log)
		}
		forwarders[c.Name] = f
		for port, address := range addressesOf(c) {
			if address != "" {
				wanted[binding{c.Name, port, address}] = true
			}
		}
	}
	opened, err := p.bind(wanted)
	if err != nil {
		reopened, failure := p.bind(previous)
		p.serve(reopened)
		return errors.Join(err, failure)
	}
	for _, c := range clusters {
		forwarders[c.Name].Configure(forward.Settings{
			Site: c.Ports.Site, Hold: c.Ports.HoldTimeout, Timeout: c.Timeout, SwitchoverTimeout: c.Operations.SwitchoverTimeout,
			MaxConnections: c.Ports.MaxConnections, ProxyProtocol: c.Ports.ProxyProtocol, LogIn: portLogin(c), ReadCommits: portCommits(c),
			ReadActivities: portActivities(c), Listen: addressesOf(c),
		})
	}
	for name, f := range p.forwarders {
		if forwarders[name] == nil {
			p.closing.Go(f.Close)
		}
	}
	p.forwarders = forwarders
	p.serve(opened)
	return nil
}

func addressesOf(c config.Cluster) map[forward.Port]string {
	return map[forward.Port]string{forward.Write: c.Ports.Write, forward.Read: c.Ports.Read}
}

// bind closes obsolete listeners before it opens new ones, because both may have the same port number.
func (p *ports) bind(wanted map[binding]bool) (opened []binding, err error) {
	for b, l := range p.listeners {
		if !wanted[b] {
			p.sockets.release(l.Listener)
			l.accepting.Wait()
			delete(p.listeners, b)
		}
	}
	for b := range wanted {
		if p.listeners[b] != nil {
			continue
		}
		l, failure := p.sockets.listen(b.address)
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("%w on cluster.%s.%s_listen: %w; choose a free port on an address of this host",
				errListen, b.cluster, b.port, failure))
			continue
		}
		p.listeners[b], opened = &portListener{Listener: l}, append(opened, b)
	}
	return opened, err
}

func (p *ports) serve(bindings []binding) {
	for _, b := range bindings {
		l, f := p.listeners[b], p.forwarders[b.cluster]
		log := p.log.With().Str("cluster", b.cluster).Str("port", string(b.port)).Stringer("address", l.Addr()).Logger()
		log.Info().Str("event", "forwarding").Msg("the port accepts client connections")
		l.accepting.Go(func() {
			for {
				switch client, err := l.Accept(); {
				case err == nil:
					f.Handle(client, b.port)
				case errors.Is(err, net.ErrClosed):
					return
				default:
					log.Error().Str("event", "accept_failed").Err(err).Msg("cannot accept a client; retrying in a second")
					time.Sleep(time.Second)
				}
			}
		})
	}
}

// follow routes the ports of a cluster by its monitor until ctx ends.
func (p *ports) follow(ctx context.Context, m *monitor.Monitor) {
	p.mu.Lock()
	f := p.forwarders[m.Cluster()]
	p.mu.Unlock()
	if f != nil { // else the cluster has already been removed
		f.Follow(ctx, m)
	}
}

// drain stops accepting, and closes the connections between transactions. The monitors must still be running.
func (p *ports) drain() {
	var draining sync.WaitGroup
	defer draining.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	for b, l := range p.listeners {
		_ = l.Close()
		l.accepting.Wait()
		delete(p.listeners, b)
	}
	for _, f := range p.forwarders {
		draining.Go(f.Drain)
	}
}

func (p *ports) close() {
	_ = p.apply(nil) // opens nothing, so it cannot fail
	p.closing.Wait()
}

// Describe implements prometheus.Collector. It declares nothing because a daemon without ports has none of these metrics.
func (*ports) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (p *ports) Collect(out chan<- prometheus.Metric) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for b := range p.listeners {
		p.forwarders[b.cluster].Collect(b.port, out)
	}
}
