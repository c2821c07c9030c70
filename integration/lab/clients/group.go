// Package clients runs applications against write ports, and counts what they notice of planned work.
package clients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// CreateTable makes the table to which each request adds a row.
const CreateTable = "CREATE TABLE " + testdb.AppDatabase + ".requests (client VARCHAR(100), seq INT, PRIMARY KEY (client, seq))"

// Kind is an application. It is run with and without TLS, and with single statements and transactions.
type Kind struct {
	Name string
	// Unchecked is the size of a pool that can use a connection after the port has closed it, and 0 for any other.
	Unchecked int
	// run makes requests until ctx ends.
	run func(ctx context.Context, c *client) error
}

// request is one unit of work. failure is "" if it succeeded.
type request struct {
	start, end time.Time
	seq        int
	failure    string
}

// client is one variant of a Kind.
type client struct {
	Kind
	address string
	// ca is the file that verifies the servers, or "" without TLS.
	ca           string
	transactions bool

	mu       sync.Mutex
	requests []request
	exit     error
}

func (c *client) label() string {
	label := c.Name
	if c.ca != "" {
		label += ", TLS"
	}
	if c.transactions {
		label += ", transactions"
	}
	return label
}

func (c *client) record(r request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests = append(c.requests, r)
}

// succeeded reports whether a request that began after a time has succeeded.
func (c *client) succeeded(after time.Time) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.requests, func(r request) bool { return r.failure == "" && r.start.After(after) }), c.exit
}

// Group is all running clients.
type Group struct {
	clients []*client
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// Start runs the Go clients and the others, spreads their variants over the ports, and waits until all of them write.
func Start(ctx context.Context, ports []string, ca string, others []Kind) (*Group, error) {
	g := &Group{}
	ctx, g.cancel = context.WithCancel(ctx)
	for k, kind := range append(goKinds(), others...) {
		for tls, ca := range []string{"", ca} {
			for tx := range 2 {
				c := &client{Kind: kind, address: ports[(k+tls+tx)%len(ports)], ca: ca, transactions: tx == 1}
				g.clients = append(g.clients, c)
				g.running.Go(func() {
					err := kind.run(ctx, c)
					c.mu.Lock()
					defer c.mu.Unlock()
					c.exit = errors.Join(fmt.Errorf("%s has ended", c.label()), err)
				})
			}
		}
	}
	if err := g.Await(ctx); err != nil {
		g.Stop()
		return nil, err
	}
	return g, nil
}

// Await returns when every client has written another row.
func (g *Group) Await(ctx context.Context) error {
	now := time.Now()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	for _, c := range g.clients {
		for {
			ok, err := c.succeeded(now)
			if err != nil {
				return err
			}
			if ok {
				break
			}
			if !sleep(ctx, 20*time.Millisecond) {
				return fmt.Errorf("%s does not write: %w; %s", c.label(), ctx.Err(), c.lastFailure())
			}
		}
	}
	return nil
}

func (c *client) lastFailure() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.requests) == 0 {
		return "it has finished no request"
	}
	return strings.TrimSpace(c.requests[len(c.requests)-1].failure)
}

// Stop ends the clients. It may be called again.
func (g *Group) Stop() {
	g.cancel()
	g.running.Wait()
}

// Results compares what the stopped clients were told with the rows on the primary. events are the times at which those began.
func (g *Group) Results(ctx context.Context, primary *testdb.Server, events []time.Time) ([]Result, error) {
	var results []Result
	for _, c := range g.clients {
		var rows []int
		const query = "SELECT seq FROM " + testdb.AppDatabase + ".requests WHERE client = ? ORDER BY seq"
		if err := primary.Root().SelectContext(ctx, &rows, query, c.label()); err != nil {
			return nil, err
		}
		r := count(c.requests, rows, events)
		r.Name, r.Allowed = c.label(), c.Unchecked
		results = append(results, r)
	}
	return results, nil
}

// sleep reports whether ctx has not ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
