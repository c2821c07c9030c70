package main

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// Of the clients that write.
const (
	writeClients = 2
	writeEvery   = 2 * time.Millisecond
	writeTimeout = 2 * time.Second
)

// load is the clients that write.
type load struct {
	writer *testdb.Writer
	cancel context.CancelFunc
}

func (d *demo) startWriting(ctx context.Context) error {
	l := &load{}
	ctx, l.cancel = context.WithCancel(ctx)
	// Like a driver with a list of hosts, a client that reconnects tries the next daemon.
	var attempts atomic.Int64
	next := func() (string, bool) { return d.monitors[int(attempts.Add(1))%len(d.monitors)].writePort, true }
	l.writer = testdb.StartWriter(ctx, next, testdb.WriterOptions{Clients: writeClients, Every: writeEvery, Timeout: writeTimeout})
	d.load = l
	if err := l.goesOn(ctx); err != nil {
		return err
	}
	d.say("two clients insert rows through the write ports %s and %s", d.monitors[0].writePort, d.monitors[1].writePort)
	return nil
}

// goesOn waits until writes are acknowledged.
func (l *load) goesOn(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if err := l.writer.WaitAcked(ctx, 20); err != nil {
		report := l.writer.Snapshot()
		return fmt.Errorf("the clients cannot write: %w; %+v", err, report)
	}
	return nil
}

// outage is the longest time without an acknowledged write since ResetGap. Failed attempts
// would not show it, because the port holds clients while there is no primary.
func (l *load) outage() string { return fmt.Sprintf("%d ms", l.writer.Snapshot().Gap.Milliseconds()) }

func (l *load) close() {
	l.cancel()
	l.writer.Stop()
}

// checkWrites looks on every server for the writes that were acknowledged.
func (d *demo) checkWrites(ctx context.Context) error {
	report := d.load.writer.Stop()
	d.say("clients stopped; waiting for the replicas to catch up with %s", d.primary)
	primary, err := d.server(d.primary)
	if err != nil {
		return err
	}
	pos, err := primary.GTID(ctx)
	if err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var problems []string
	lostAll, twiceAll := map[int64]bool{}, map[int64]bool{}
	for _, s := range d.cluster.Servers {
		if s != primary {
			if err := s.WaitGTID(wait, pos); err != nil {
				return err
			}
		}
		lost, twice, extra, err := d.load.writer.Check(ctx, s)
		if err != nil {
			problems = append(problems, err.Error())
		}
		for _, id := range lost {
			lostAll[id] = true
		}
		for _, id := range twice {
			twiceAll[id] = true
		}
		if len(lost)+len(twice) > 0 {
			problems = append(problems, fmt.Sprintf("%s is missing %d acknowledged writes and has %d duplicates: lost %v, duplicated %v", s.Name(), len(lost), len(twice), lost, twice))
		}
		d.say("%s reached GTID %s: %d acknowledged writes lost, %d duplicated; %d of %d writes that got no response were committed", s.Name(), pos, len(lost), len(twice), extra, report.Unknown)
	}
	d.figure("acknowledged writes", "%d", report.Acked)
	d.figure("acknowledged writes lost", "%d", len(lostAll))
	d.figure("duplicate writes", "%d", len(twiceAll))
	if len(problems) > 0 {
		for _, m := range d.monitors {
			problems = append(problems, fmt.Sprintf("log of %s:\n%s", m.name, m.log()))
		}
		return fmt.Errorf("data verification failed:\n%s", strings.Join(problems, "\n"))
	}
	return nil
}
