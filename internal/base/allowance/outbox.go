package allowance

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Outbox keeps the batches that change a server on a side connection. Such a batch first waits for a turn and a login, which
// can take longer than the decision behind it holds. After Withdraw, each batch is either never sent, or is listed by Departed
// with the connection that can be killed. The zero value is ready for use.
type Outbox struct {
	mu      sync.Mutex
	closed  bool
	batches []*Batch
}

// Stage is how far a batch has got.
type Stage uint8

// Stages.
const (
	// Queued batches have no connection yet, and Dropped ones will never be sent.
	Queued Stage = iota
	Dropped
	// Unanswered batches may be on their way or running, even if the monitor has given up their connection.
	Unanswered
	// Finished batches have been answered or killed.
	Finished
)

// Content is what a batch runs where.
type Content struct {
	Server string
	// SQL can hold secrets.
	SQL string
	// LockSession must hold the server lock when the batch begins; zero for a batch without that guard.
	LockSession uint64
}

// Delivery is the state of a batch. The instants are on the monitor's clock.
type Delivery struct {
	Content
	Stage      Stage
	Connection uint64
	SentAt     time.Duration
	FinishedAt time.Duration
	// Error is the code with which the server has ended the batch; zero for none.
	Error uint16
}

// Batch is the statements of one round trip.
type Batch struct {
	mu       sync.Mutex
	delivery Delivery
}

type outboxKey struct{}

// WithOutbox returns a context whose batches go into an outbox, as well as into those of ctx.
func WithOutbox(ctx context.Context, o *Outbox) context.Context {
	outer, _ := ctx.Value(outboxKey{}).([]*Outbox)
	return context.WithValue(ctx, outboxKey{}, append(slices.Clip(outer), o))
}

// Post adds a batch to the outboxes of a context. The fleet calls it before it returns to the sender. A write of the state
// table stays outside: its rows have versions, so a late write is harmless.
func Post(ctx context.Context, c Content) *Batch {
	b := &Batch{delivery: Delivery{Content: c}}
	if outboxes, _ := ctx.Value(outboxKey{}).([]*Outbox); !WritesState(ctx) {
		for _, o := range outboxes {
			o.add(b)
		}
	}
	return b
}

func (o *Outbox) add(b *Batch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.closed {
		o.batches = append(o.batches, b)
	}
}

// Withdraw drops the batches that have not been sent: those for some servers, or all if none is named. It returns their servers.
func (o *Outbox) Withdraw(servers ...string) (affected []string) {
	for _, b := range o.in(Queued) {
		if len(servers) == 0 || slices.Contains(servers, b.Delivery().Server) {
			b.Drop()
		}
		if d := b.Delivery(); d.Stage == Dropped {
			affected = append(affected, d.Server)
		}
	}
	return affected
}

// Close is Withdraw for a sender that has ended. The batches that clean up after it belong to the outer outboxes only.
func (o *Outbox) Close() {
	o.Withdraw()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed, o.batches = true, nil
}

// Waiting reports whether a batch has yet to be sent.
func (o *Outbox) Waiting() bool { return len(o.in(Queued)) > 0 }

// Departed returns the batches that have been sent.
func (o *Outbox) Departed() []*Batch { return o.in(Unanswered, Finished) }

// Forget removes the dropped batches, and those that were sent or finished before an instant.
func (o *Outbox) Forget(before time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.batches = slices.DeleteFunc(o.batches, func(b *Batch) bool {
		d := b.Delivery()
		return d.Stage == Dropped || d.Stage != Queued && max(d.SentAt, d.FinishedAt) < before
	})
}

func (o *Outbox) in(stages ...Stage) (out []*Batch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.batches {
		if slices.Contains(stages, b.Delivery().Stage) {
			out = append(out, b)
		}
	}
	return out
}

// Delivery returns the present state.
func (b *Batch) Delivery() Delivery {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.delivery
}

// Depart reports whether the batch may be sent on a connection, and notes that connection in the same step.
func (b *Batch) Depart(connection uint64, now time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.delivery.Stage != Queued {
		return false
	}
	b.delivery.Stage, b.delivery.Connection, b.delivery.SentAt = Unanswered, connection, now
	return true
}

// Drop gives the batch up, unless it has been sent.
func (b *Batch) Drop() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.delivery.Stage == Queued {
		b.delivery.Stage = Dropped
	}
}

// Finish notes that the server has answered the batch or a KILL of its connection.
func (b *Batch) Finish(now time.Duration, code uint16) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.delivery.Stage == Unanswered {
		b.delivery.Stage, b.delivery.FinishedAt, b.delivery.Error = Finished, now, code
	}
}
