package planning

import (
	"context"
	"slices"
	"strings"
	"time"
)

const (
	// batchTime is what a server should need for a batch: a lease lasts much longer.
	batchTime = 120 * time.Millisecond
	// batchMost bounds the statements of a batch, since a server bounds the length of what it is sent.
	batchMost = 500
	// maxRefused is how many events are refused one after the other before the rest is left as it is.
	maxRefused = 20
	// sliceTime is for how long batches follow each other before the servers are looked at again.
	sliceTime = 250 * time.Millisecond
)

// mark follows each statement of a batch but the last: so the answer says how many were carried out
// before one failed.
const mark = ";SELECT 1 AS " + marked + ";"

const marked = "lockstep_done"

// batch is a list of statements for one server, of which one that fails does not stop the others. A
// server may be far away: as many are sent in a round trip as it carries out in batchTime.
type batch struct {
	statements []string
	next, size int
	// least is what a batch took at least: a connection of its own takes that however short the batch is.
	least time.Duration
	// apart is set for statements that change settings of the session: never on that which holds the lock.
	apart bool
}

// send sends the next ones, from next on, and returns how many were carried out. An error is that of the one
// after them.
func (b *batch) send(ctx context.Context, s Servers, call Call) (done int, a Answer) {
	n := min(b.size, len(b.statements)-b.next)
	call.SQL = strings.Join(b.statements[b.next:b.next+n], mark)
	began := s.Now()
	if b.apart {
		a = s.Execute(ctx, []Call{call})[0]
	} else {
		a = execute(ctx, s, []Call{call})[0]
	}
	took := s.Now() - began
	if b.least == 0 || took < b.least {
		b.least = took
	}
	switch took -= b.least; {
	case took > batchTime:
		b.size = max(n/2, 1)
	case took < batchTime/2:
		b.size = min(2*b.size, batchMost)
	}
	if done = n; a.Err != nil {
		done = 0
		for _, t := range a.Tables {
			if slices.Equal(t.Columns, []string{marked}) {
				done++
			}
		}
	}
	b.next += done
	return done, a
}
