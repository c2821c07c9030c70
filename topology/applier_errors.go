package topology

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/elide"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// This file words the error of a stopped SQL thread, and its remedy. No remedy skips the transaction: the replica's data would
// then differ behind equal GTIDs, and it could be promoted.

// applierCause is a kind of error that has its own remedy.
type applierCause uint8

const (
	otherCause applierCause = iota
	lacksSpace
	waitedForLock
	rowsDiffer
	tablesDiffer
)

var (
	// noSpaceLeft is ENOSPC, which the servers quote in errors 3, 1026 and 1030, among others.
	noSpaceLeft = regexp.MustCompile(`(?i)\b(errno|errcode|error):? 28\b`)
	// errorFrame is what the servers put before and after the cause.
	errorFrame = regexp.MustCompile(`^Worker \d+ failed executing transaction [^;]*; |` +
		`, Error_code: \d+(; handler error .* end_log_pos \d+)?`)
)

// ReadSQLError takes in the server's message for SQLErrno. The message can quote rows and statements, so this is the only
// place that sees it: whatever depends on its words becomes a field here. The errors of the IO thread quote no rows.
func (r *Replication) ReadSQLError(message string) {
	r.FailedOnQuery, r.FailedForSpace = strings.Contains(message, "on query"), noSpaceLeft.MatchString(message)
	if r.SQLError = message; !human.RefersToWorker(message) {
		r.SQLError = elide.ApplierError(r.SQLErrno, message)
	}
}

func (r *Replication) applierCause() applierCause {
	switch r.SQLErrno {
	case sqlcode.RecordFileFull, sqlcode.DiskFull, sqlcode.DiskFullNoWait:
		return lacksSpace
	case sqlcode.LockWaitTimeout, sqlcode.LockDeadlock:
		return waitedForLock
	case sqlcode.KeyNotFound, sqlcode.DupEntry, sqlcode.RowIsReferenced2, sqlcode.NoReferencedRow2:
		return rowsDiffer
	case sqlcode.NoSuchTable, sqlcode.BadDB, sqlcode.BadTable, sqlcode.TableExists, sqlcode.CannotUser:
		return tablesDiffer
	}
	if r.FailedForSpace {
		return lacksSpace
	}
	return otherCause
}

// applierError is the error of the SQL thread in short. If a MySQL worker's message is unknown, the number gives the cause.
func (r *Replication) applierError() string {
	if !human.RefersToWorker(r.SQLError) {
		return errorFrame.ReplaceAllString(r.SQLError, "")
	}
	return [...]string{
		otherCause:    "a worker thread has failed",
		lacksSpace:    "a disk or a table is full",
		waitedForLock: "a worker thread could not get a lock",
		rowsDiffer:    "a row is missing or already exists",
		tablesDiffer:  "a table, database or account is missing or already exists",
	}[r.applierCause()]
}

// mendApplier is the remedy for an error of the SQL thread. source is nil if it is no member.
func (s *Server) mendApplier(r *Replication, source *Server, servers []Server) string {
	if r.SQLErrno == sqlcode.GTIDOutOfOrder && source != nil { // a start would only hide whether a transaction was interrupted
		return "follow lockstepctl explain on the errant transactions of " + s.Name + " (docs/runbooks/errant.md)"
	}
	remedy := s.removeApplierCause(r, source)
	if human.RefersToWorker(r.SQLError) {
		remedy += ". To see the worker's own error, run " + human.WorkerErrorQuery + " on " + s.Name
	}
	return remedy + ". When the cause is removed, " + s.resumeChannel(r, source, servers)
}

// removeApplierCause names the mildest step first, and a rebuild only if the data differs from that of a member.
func (s *Server) removeApplierCause(r *Replication, source *Server) string {
	cause := r.applierCause()
	differs := cause == rowsDiffer || cause == tablesDiffer
	switch {
	case cause == lacksSpace:
		return "free disk space on " + s.Name + ", or raise the size limit of the table if no disk is full. " +
			"If the table is not InnoDB, a start would apply some rows twice: follow docs/runbooks/replication.md#replication-errors"
	case cause == waitedForLock:
		return "if a client still holds locks on " + s.Name + ", end its transaction or let it finish"
	case differs && source == nil: // the runbook's correction is not logged, so it would not reach the replicas of s
		return "compare the data of " + s.Name + " with that of " + r.Address() + ", and correct the difference"
	case differs:
		what := "rows"
		if cause == tablesDiffer {
			what = "tables and accounts"
		}
		return fmt.Sprintf("compare the %s of %s with those of the primary, and correct the difference on %[2]s "+
			"(docs/runbooks/replication.md#correcting-a-replica). If you cannot, %s", what, s.Name, s.rebuild())
	case source != nil && !s.Version.AtLeast(source.Version.Major, source.Version.Minor, 0):
		return fmt.Sprintf("%s (%d.%d) is older than %s (%d.%d), and may not understand its events: upgrade it",
			s.Name, s.Version.Major, s.Version.Minor, source.Name, source.Version.Major, source.Version.Minor)
	}
	return "look for the cause in the error log of " + s.Name + " (docs/runbooks/replication.md#replication-errors)"
}
