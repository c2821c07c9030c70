package backend

import (
	"slices"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// failedWorkers lists the earliest error first, because later ones can follow from it.
	failedWorkers = "SELECT CHANNEL_NAME, LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE FROM " + human.WorkerTable +
		" WHERE LAST_ERROR_NUMBER<>0 ORDER BY LAST_ERROR_TIMESTAMP"
	// workerRetry is how soon a query that has not explained every error is repeated, as for an account without the privilege.
	workerRetry = time.Minute
)

// coordinatorError is the error of a MySQL channel that only refers to a worker. The message names the transaction.
type coordinatorError struct {
	channel, message string
	number           uint64
}

// workerErrors keeps what the workers have said about the errors that stand.
type workerErrors struct {
	mu sync.Mutex
	// asked are the errors of the last query, and messages its answers, which only ReadSQLError may read.
	asked    []coordinatorError
	messages map[coordinatorError]string
	askedAt  time.Duration
	asking   bool
}

// nameWorkerErrors replaces each coordinator's error with its worker's, once that is known. It asks on a side
// connection and does not wait, so the query can neither fail nor slow a probe.
func (p *prober) nameWorkerErrors(channels []topology.Replication) {
	w := &p.workerErrors
	standing, due := w.replace(channels, p.f.cfg.Now())
	if !due {
		return
	}
	p.f.wg.Go(func() {
		// After an error, the remedy gives the operator the query.
		tables, _ := p.askAside(allowance.For(p.f.ctx, allowance.Check), failedWorkers, p.f.cfg.Timing.Timeout)
		w.record(standing, tables)
	})
}

// replace applies what is known. If a query is due, the caller sends it and calls record.
func (w *workerErrors) replace(channels []topology.Replication, now time.Duration) (standing []coordinatorError, due bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	unexplained := false
	for i := range channels {
		r := &channels[i]
		if !human.RefersToWorker(r.SQLError) {
			continue
		}
		e := coordinatorError{r.Name, r.SQLError, r.SQLErrno}
		standing = append(standing, e)
		if message := w.messages[e]; message != "" {
			r.ReadSQLError(message)
		} else {
			unexplained = true
		}
	}
	if len(standing) == 0 { // the same transaction may fail again for another reason
		w.asked, w.messages = nil, nil
	}
	if !unexplained || w.asking || slices.Equal(standing, w.asked) && now-w.askedAt < workerRetry {
		return nil, false
	}
	w.asked, w.askedAt, w.asking = standing, now, true
	return standing, true
}

// record keeps the first message for each error.
func (w *workerErrors) record(asked []coordinatorError, tables []sqlrows.Table) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.asking = false; len(tables) == 0 {
		return
	}
	w.messages = map[coordinatorError]string{}
	for i := range tables[0].Rows {
		row := tables[0].Row(i)
		number, _, _ := row.Uint("LAST_ERROR_NUMBER")
		for _, e := range asked {
			if e.channel == row.String("CHANNEL_NAME") && e.number == number && w.messages[e] == "" {
				w.messages[e] = row.String("LAST_ERROR_MESSAGE")
			}
		}
	}
}
