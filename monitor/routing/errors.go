package routing

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/routing/internal/statement"
)

var (
	// ErrNoPrimary reports that there is no server to write to now, or none came
	// within Options.HoldWrites.
	ErrNoPrimary = errors.New("no primary")
	// ErrPrimaryChanged reports that a statement or transaction met a server that is
	// not the primary any more, or whose connection was lost. Begin the transaction
	// again on a new connection, unless the error is ErrOutcomeUnknown too.
	ErrPrimaryChanged = errors.New("the primary has changed or was lost")
	// ErrOutcomeUnknown reports that a commit, or a statement outside a transaction,
	// was sent and not answered: it may have been carried out or not, and may still commit. It also
	// reports a commit that the primary has confirmed although no replica may have it, so that a failover can lose it.
	// A read that does not find the write proves nothing; see RetryUnknown for how to repeat it.
	ErrOutcomeUnknown = errors.New("the outcome is unknown, and the write may still commit; " +
		"repeat it only under a unique key that was chosen before the first attempt")
	// ErrNotPrimary reports that a server which the view names as the primary does
	// not hold its primary lock, or is read-only.
	ErrNotPrimary = errors.New("the server is not the primary")
	// ErrNoReplica reports that no replica may serve a read, and that Options.NoFallback
	// keeps it from the primary. Without that it is ErrNoPrimary where there is none.
	ErrNoReplica = errors.New("no replica can serve this read")
	// ErrClosed reports that the router was closed. What its handles say then is from database/sql.
	ErrClosed = errors.New("the router is closed")
)

var (
	// errNetwork leaves out the name, which is a part of the password if an @ is missing.
	errNetwork = errors.New("the network in the DSN is not tcp, unix or one of mysql.RegisterDialContext: check the @ before it")
	errRevoked = errors.New("it lost the primary role meanwhile")
	errHeld    = errors.New("a switchover is in progress")
)

// changedError is an error of a connection to a server that was the primary.
type changedError struct {
	server  string
	why     string
	unknown bool
	err     error
}

// unsent is the error of a statement that the router has kept from a former primary.
func unsent(n *Node, why string) error {
	return &changedError{server: n.name, why: "nothing was sent: " + why}
}

func (e *changedError) Error() string {
	s := fmt.Sprintf("server %s: %v: %s", e.server, ErrPrimaryChanged, e.why)
	if e.unknown {
		s += "; " + ErrOutcomeUnknown.Error()
	}
	return s
}

// Is matches the sentinels.
func (e *changedError) Is(target error) bool {
	return target == ErrPrimaryChanged || (e.unknown && target == ErrOutcomeUnknown)
}

// Unwrap gives the driver's error, but never driver.ErrBadConn, which would make
// database/sql send the statement again.
func (e *changedError) Unwrap() error {
	if errors.Is(e.err, driver.ErrBadConn) {
		return nil
	}
	return e.err
}

// openError is an error of a statement that was sent, and that the caller's context or timeout ended, or whose
// confirmation is in doubt.
type openError struct{ err error }

func (e *openError) Error() string { return e.err.Error() + ": " + ErrOutcomeUnknown.Error() }

// Is matches the sentinel.
func (e *openError) Is(target error) bool { return target == ErrOutcomeUnknown }

// Unwrap gives the driver's error.
func (e *openError) Unwrap() error { return e.err }

// failure is what an error says about the connection that gave it.
type failure uint8

const (
	failNone     failure = iota // the server's own answer, or the caller's context
	failUnsent                  // the connection was dead before anything was sent
	failLost                    // the connection broke; what was sent may have arrived
	failReadOnly                // the server did nothing, since it is read-only
)

// judge is classify for a statement outside a transaction. That a server refused it as
// read-only says that nothing was done only of a single statement that commits at once: a
// procedure, or the first of several statements, may have committed before. The driver says
// ErrBadConn of a LOAD DATA LOCAL that broke off in the middle, too, whose reader is used up then,
// and what stands before it in the same query is done.
func (r *Router) judge(err error, query string) failure {
	f := classify(err)
	if (f == failReadOnly && !r.single(query)) || (f == failUnsent && r.readsFile(query)) {
		return failLost
	}
	return f
}

func (r *Router) single(query string) bool {
	if r.base.MultiStatements {
		return false
	}
	switch statement.Verb(query) {
	case "INSERT", "UPDATE", "DELETE", "REPLACE", "SELECT", "WITH", "LOAD":
		return true
	}
	return false
}

// readsFile reports whether a query sends a file, or what a reader of the caller gives: that may
// be used up by the first attempt, also where the server has undone it.
func (r *Router) readsFile(query string) bool {
	return (r.base.MultiStatements || statement.Verb(query) == "LOAD") && strings.Contains(strings.ToUpper(query), "INFILE")
}

func classify(err error) failure {
	if _, timeout := errors.AsType[*timeoutError](err); err == nil || timeout {
		return failNone
	}
	var my *mysql.MySQLError
	if errors.As(err, &my) {
		switch my.Number {
		case sqlcode.ReadOnlyMode:
			return failReadOnly
		case sqlcode.OptionPreventsStatement:
			// The code is also that of --secure-file-priv and others.
			if text := strings.ToLower(my.Message); strings.Contains(text, "read-only") || strings.Contains(text, "read_only") {
				return failReadOnly
			}
		case sqlcode.ConnectionKilled, sqlcode.ServerShutdown, sqlcode.ForcingClose, sqlcode.ClientInteractionTimeout:
			return failLost
		}
		return failNone
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return failNone
	}
	if errors.Is(err, driver.ErrBadConn) {
		return failUnsent
	}
	var ne net.Error
	if errors.Is(err, mysql.ErrInvalidConn) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, net.ErrClosed) ||
		errors.Is(err, mysql.ErrMalformPkt) || errors.Is(err, mysql.ErrPktSync) || errors.Is(err, mysql.ErrPktSyncMul) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.As(err, &ne) {
		return failLost
	}
	return failNone
}

// asRefusal returns the server's own error for a refused login, as go-sql-driver does, and any other error unchanged.
func asRefusal(err error) error {
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return refusal
	}
	return err
}

// tooManyConnections reports whether a limit of the server or of the account has refused a login.
func tooManyConnections(err error) bool {
	code := codeOf(err)
	return code == sqlcode.ConCount || code == sqlcode.TooManyUserConnections || code == sqlcode.UserLimitReached
}

// codeOf returns the server's error code, 0 where there is none.
func codeOf(err error) uint16 {
	var my *mysql.MySQLError
	if errors.As(err, &my) {
		return my.Number
	}
	return 0
}
