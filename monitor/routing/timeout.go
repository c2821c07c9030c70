package routing

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"

	"github.com/go-sql-driver/mysql"
)

// timeoutLog is the logger of one connection. When readTimeout expires, the driver returns the same error as for
// a lost connection, and tells only its logger the cause.
type timeoutLog struct {
	next    mysql.Logger
	expired atomic.Bool
}

// Print implements mysql.Logger.
func (l *timeoutLog) Print(values ...any) {
	for _, v := range values {
		if err, ok := v.(error); ok && errors.Is(err, os.ErrDeadlineExceeded) {
			l.expired.Store(true)
		}
	}
	l.next.Print(values...)
}

// timedOut reports whether a statement failed because of the application's readTimeout or writeTimeout.
func (c *realConn) timedOut(err error) bool {
	return classify(err) == failLost && (c.log.expired.Load() || errors.Is(err, os.ErrDeadlineExceeded))
}

// timeoutError says nothing about the server: the statement may just be slow.
type timeoutError struct {
	server string
	err    error
}

func (e *timeoutError) Error() string {
	return fmt.Sprintf("server %s: no answer within the DSN's readTimeout or writeTimeout: %v", e.server, os.ErrDeadlineExceeded)
}

// Timeout is for os.IsTimeout.
func (*timeoutError) Timeout() bool { return true }

// Unwrap includes the error that the plain driver returns.
func (e *timeoutError) Unwrap() []error { return []error{os.ErrDeadlineExceeded, e.err} }
