package mariadb

import (
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
)

// ErrHostBlocked is the code with which a server refuses a host from which connections have
// broken off too often.
const ErrHostBlocked = sqlcode.HostIsBlocked

// ErrTooManyForAccount is the code with which a server refuses an account that has reached a limit of
// its own.
const ErrTooManyForAccount = sqlcode.UserLimitReached

// ErrSeveralRows is the code of a subquery that should give one row: a condition in front
// of other statements fails with it.
const ErrSeveralRows = sqlcode.SubqueryNo1Row

// Classify maps an error code to its class of evidence.
func Classify(code uint16) topology.Evidence {
	switch code {
	case sqlcode.ConCount, sqlcode.TooManyUserConnections, ErrTooManyForAccount:
		return topology.TooManyConnections
	case sqlcode.DBAccessDenied, sqlcode.AccessDenied, ErrHostBlocked, sqlcode.HostNotPrivileged, sqlcode.AccessDeniedNoPassword,
		sqlcode.AccountHasBeenLockedMariaDB, sqlcode.MustChangePassword, sqlcode.MustChangePasswordLogin,
		sqlcode.AccountHasBeenLockedMySQL, sqlcode.ServerOfflineMode:
		return topology.AccessDenied
	case sqlcode.SecureTransportRequired:
		return topology.TLSFailed
	case sqlcode.ServerShutdown:
		return topology.ShuttingDown
	case sqlcode.ConnectionKilled, sqlcode.SessionWasKilled, sqlcode.ClientInteractionTimeout:
		return topology.Closed
	}
	return topology.OtherFailure
}

// RefusedStatement reports whether the code, of a statement, means that it was not carried
// out and that the connection goes on. A missing privilege is one of them.
func RefusedStatement(code uint16) bool {
	e := Classify(code)
	return e == topology.OtherFailure || e == topology.AccessDenied
}

// StoppedReplication reports whether the code, of an IO thread that does not run, is
// one that has stopped it. After errors of the connection it tries again by itself:
// with such a code, which is kept, it was stopped by a statement or has used up its attempts.
func StoppedReplication(code uint64) bool {
	return code != 0 && (code < sqlcode.MinClientError || code > sqlcode.MaxClientError) &&
		(code > 1<<16-1 || Classify(uint16(code)) == topology.OtherFailure)
}

// NeedsTLS reports whether the code, of a login without TLS, may mean that there must be TLS.
func NeedsTLS(code uint64) bool {
	return code == sqlcode.AccessDenied || code == sqlcode.SecureTransportRequired
}

// SourceRefused reports whether the code, of an IO thread that does not run, means
// that the source could not send its binary log from where the replica asked.
func SourceRefused(code uint64) bool {
	return code == sqlcode.MasterFatalErrorReadingBinlog || code == sqlcode.ServerSourceFatalErrorReadingBinlog
}

// LostHeader reports whether the code, of an IO thread that does not run, is that with which it ends where another
// one of a semi-sync replica was stopped.
func LostHeader(code uint64) bool {
	return code == sqlcode.SlaveRelayLogWriteFailure || code == sqlcode.ReplicaRelayLogWriteFailure
}

// MissingPrivilege reports whether the code means that a statement needs a
// privilege that the account lacks.
func MissingPrivilege(code uint16) bool { return code == sqlcode.SpecificAccessDenied }

// GaveUpWaiting reports whether the code means that a statement ran into the
// bound on how long it may wait for others.
func GaveUpWaiting(code uint16) bool {
	return code == sqlcode.LockWaitTimeout || code == sqlcode.StatementTimeout
}

// NoSuchConnection reports whether the code means that a connection to be killed
// had ended already.
func NoSuchConnection(code uint16) bool { return code == sqlcode.NoSuchThread }

// StorageFailed reports whether the code means that the server could not write:
// its disk is full, or its file system fails or is read-only.
func StorageFailed(code uint16) bool {
	switch code {
	case sqlcode.DiskFull, sqlcode.ErrorOnWrite, sqlcode.GetErrno, sqlcode.RecordFileFull, sqlcode.OpenAsReadOnly:
		return true
	}
	return false
}
