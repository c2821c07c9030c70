// The transactions of the list-append workload. Package integration/history describes and checks their record.

package life

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/monitor/routing"
)

const (
	groupSize = 4
	// groupLife is how long the clients use one group of lists.
	groupLife    = 10 * time.Second
	requestLimit = 20 * time.Second
)

type step struct {
	List   int
	Append int64   `json:",omitempty"`
	Read   numbers `json:",omitempty"`
}

// numbers is a list, which the table stores as text.
type numbers []int

func (n *numbers) Scan(value any) error {
	var text sql.NullString
	if err := text.Scan(value); err != nil {
		return err
	}
	*n = nil
	for word := range strings.FieldsSeq(text.String) {
		number, err := strconv.Atoi(word)
		if err != nil {
			return err
		}
		*n = append(*n, number)
	}
	return nil
}

type transaction struct {
	Client, Kind, Outcome string
	Group                 int
	Call, Return          time.Time
	MaxAge                time.Duration `json:",omitempty"`
	Steps                 []step
	Error                 string `json:",omitempty"`
}

// history records the transactions of a life.
type history struct {
	began      time.Time
	lastNumber atomic.Int64

	mu           sync.Mutex
	transactions []transaction
}

// now ignores steps of the wall clock.
func (h *history) now() time.Time { return h.began.Add(time.Since(h.began)) }

func (h *history) currentGroup() int { return int(time.Since(h.began) / groupLife) }

func (h *history) record(t transaction, err error, mayHaveCommitted bool) {
	t.Return, t.Outcome = h.now(), "confirmed"
	if err != nil {
		t.Outcome, t.Error = "failed", err.Error()
		if mayHaveCommitted {
			t.Outcome = "unknown"
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.transactions = append(h.transactions, t)
}

// client is one way to reach the cluster.
type client struct {
	name string
	db   *sql.DB
	// direct is true for the driver and the router, and false for a port.
	direct bool
	// retrier, if set, runs the transactions.
	retrier *routing.Router
	// readKind and maxAge are what the manual promises for the client's reads.
	readKind string
	maxAge   time.Duration
}

// mayHaveCommitted judges the error of a commit. The driver is taken at its word.
func (c client) mayHaveCommitted(err error) bool {
	if c.direct {
		return errors.Is(err, routing.ErrOutcomeUnknown)
	}
	const lockWaitTimeout, deadlock, readOnly = 1205, 1213, 1290
	refusal, ok := errors.AsType[*mysql.MySQLError](err)
	return !ok || refusal.Number != lockWaitTimeout && refusal.Number != deadlock && refusal.Number != readOnly
}

// write runs one append with autocommit, or a transaction of up to four steps with at least one append.
func (h *history) write(ctx context.Context, c client, random *rand.Rand) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	t := transaction{Client: c.name, Kind: "write", Group: h.currentGroup(), Steps: make([]step, 1+random.IntN(4)), Call: h.now()}
	certain := random.IntN(len(t.Steps))
	for i := range t.Steps {
		t.Steps[i].List = random.IntN(groupSize)
		if i == certain || random.IntN(3) == 0 {
			t.Steps[i].Append = h.lastNumber.Add(1)
		}
	}
	triedCommit, err := c.commit(ctx, t)
	h.record(t, err, triedCommit && c.mayHaveCommitted(err))
	return err
}

func (c client) commit(ctx context.Context, t transaction) (tried bool, err error) {
	if len(t.Steps) == 1 {
		_, err := c.db.ExecContext(ctx, t.statement(t.Steps[0]))
		return true, err
	}
	serializable := &sql.TxOptions{Isolation: sql.LevelSerializable}
	if c.retrier != nil {
		return true, c.retrier.Retry(ctx, func(tx *sql.Tx) error { return t.runSteps(ctx, tx) }, routing.WithTxOptions(serializable))
	}
	tx, err := c.db.BeginTx(ctx, serializable)
	if err != nil {
		return false, err
	}
	if err := t.runSteps(ctx, tx); err != nil {
		return false, errors.Join(err, tx.Rollback())
	}
	return true, tx.Commit()
}

func (t transaction) runSteps(ctx context.Context, tx *sql.Tx) (err error) {
	for i, s := range t.Steps {
		if s.Append != 0 {
			_, err = tx.ExecContext(ctx, t.statement(s))
		} else {
			err = tx.QueryRowContext(ctx, t.statement(s)).Scan(&t.Steps[i].Read)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t transaction) statement(s step) string {
	id := t.Group*groupSize + s.List
	if s.Append == 0 {
		return fmt.Sprint("SELECT MAX(numbers) FROM list WHERE id = ", id)
	}
	return fmt.Sprintf("INSERT INTO list VALUES (%d, '%d') ON DUPLICATE KEY UPDATE numbers = CONCAT(numbers, ' %[2]d')", id, s.Append)
}

// read takes a whole group in one plain SELECT.
func (h *history) read(ctx context.Context, c client, group int) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	t := transaction{Client: c.name, Kind: c.readKind, MaxAge: c.maxAge, Group: group, Steps: make([]step, groupSize), Call: h.now()}
	columns, lists := make([]string, groupSize), make([]any, groupSize)
	for i := range t.Steps {
		t.Steps[i].List = i
		columns[i], lists[i] = "("+t.statement(t.Steps[i])+")", &t.Steps[i].Read
	}
	err := c.db.QueryRowContext(ctx, "SELECT "+strings.Join(columns, ", ")).Scan(lists...)
	h.record(t, err, false)
	return err
}
