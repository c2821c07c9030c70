package main

import (
	"context"
	"database/sql/driver"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// probeTable takes the rows of the prober; each server has numbers of its own.
const probeTable = "CREATE TABLE app.probe (server INT, n BIGINT, PRIMARY KEY (server, n)) ENGINE=InnoDB"

// probeEvery is the pause between two rows.
const probeEvery = 20 * time.Millisecond

var errReadOnly = &mysql.MySQLError{Number: 1290}

// probe is one attempt to write, and whether it was acknowledged.
type probe struct {
	sent, done time.Time
	ok         bool
}

// prober is a client that follows no view: it writes to every server all the time,
// with the rights of an application, over the server's socket, so that no fault of
// the network hides what a server takes. Servers must have read_only=1 in their
// configuration, as the documentation says: a server that starts writable would
// take a row that no other has.
type prober struct {
	servers []*testdb.Server
	stop    context.CancelFunc
	wg      sync.WaitGroup
	mu      sync.Mutex
	probes  [][]probe // by server
}

func startProber(ctx context.Context, servers []*testdb.Server) *prober {
	p := &prober{servers: servers, probes: make([][]probe, len(servers))}
	ctx, p.stop = context.WithCancel(ctx)
	for i := range servers {
		p.wg.Go(func() { p.run(ctx, i) })
	}
	return p
}

// run writes until ctx ends. An attempt has no limit: a commit that waits for a
// replica may be acknowledged much later, and no second one is left behind.
func (p *prober) run(ctx context.Context, i int) {
	var conn driver.Conn
	for n := 0; ctx.Err() == nil; n++ {
		at := probe{sent: time.Now()}
		if conn == nil {
			conn, _ = connectSocket(ctx, p.servers[i]) // no connection is an attempt that failed
		}
		readOnly := false
		if execer, ok := conn.(driver.ExecerContext); ok {
			id := strconv.FormatUint(uint64(p.servers[i].ServerID()), 10)
			_, err := execer.ExecContext(ctx, "INSERT INTO app.probe VALUES ("+id+","+strconv.Itoa(n)+")", nil)
			at.ok, readOnly = err == nil, errors.Is(err, errReadOnly)
		}
		at.done = time.Now()
		if !at.ok && !readOnly && conn != nil {
			_ = conn.Close()
			conn = nil
		}
		p.mu.Lock()
		p.probes[i] = append(p.probes[i], at)
		p.mu.Unlock()
		pause(ctx, probeEvery)
	}
	if conn != nil {
		_ = conn.Close()
	}
}

func connectSocket(ctx context.Context, s *testdb.Server) (driver.Conn, error) {
	c := mysql.NewConfig()
	c.User, c.Passwd, c.Net, c.Addr = testdb.AppUser, testdb.AppPassword, "unix", s.Socket()
	if s.Socket() == "" {
		c.Net, c.Addr = "tcp", s.Addr()
	}
	c.Logger, c.Timeout = &mysql.NopLogger{}, time.Second
	connector, err := mysql.NewConnector(c)
	if err != nil {
		return nil, err
	}
	return connector.Connect(ctx)
}

// end stops and returns what was seen.
func (p *prober) end() [][]probe {
	p.stop()
	p.wg.Wait()
	return p.probes
}

// longest is how long an attempt, or the time between two, may be for the server to
// be taken for one that takes writes throughout.
const longest = time.Second

// span is a time in which a server certainly took writes.
type span struct{ from, to time.Time }

// taking returns the times in which a server certainly took writes: from the first
// answer of a row of good attempts to the sending of the last.
func taking(probes []probe) []span {
	var spans []span
	for i := 0; i < len(probes); {
		j := i
		for j < len(probes) && probes[j].ok && probes[j].done.Sub(probes[j].sent) < longest &&
			(j == i || probes[j].sent.Sub(probes[j-1].done) < longest) {
			j++
		}
		if j > i+1 {
			spans = append(spans, span{probes[i].done, probes[j-1].sent})
		}
		i = max(j, i+1)
	}
	return spans
}

// twoWriters returns for how long two servers took writes: a row that was sent and
// acknowledged by one while another certainly took writes.
func twoWriters(all [][]probe) time.Duration {
	var total time.Duration
	for x := range all {
		for y := range all {
			if x == y {
				continue
			}
			for _, s := range taking(all[y]) {
				total += within(all[x], s)
			}
		}
	}
	return total
}

// within returns from the first to the last good attempt inside of a span.
func within(probes []probe, s span) time.Duration {
	var first, last time.Time
	for _, p := range probes {
		if p.ok && p.sent.After(s.from) && p.done.Before(s.to) {
			if first.IsZero() {
				first = p.sent
			}
			last = p.done
		}
	}
	return last.Sub(first)
}

// path returns the servers that took writes, in the order in which the rows were sent.
func path(all [][]probe, names []string) []string {
	type ack struct {
		at     time.Time
		server string
	}
	var acks []ack
	for i, probes := range all {
		for _, p := range probes {
			if p.ok {
				acks = append(acks, ack{p.sent, names[i]})
			}
		}
	}
	slices.SortFunc(acks, func(a, b ack) int { return a.at.Compare(b.at) })
	var order []string
	for _, a := range acks {
		if len(order) == 0 || order[len(order)-1] != a.server {
			order = append(order, a.server)
		}
	}
	return order
}
