package release

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/wire"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	readLock     = "FLUSH TABLES WITH READ LOCK"
	showSessions = processlist.Show
	// The lock request must not expire between two steps, and a granted lock must not outlive a monitor that is cut off.
	setup = "SET SESSION lock_wait_timeout=86400, wait_timeout=10, autocommit=1 /*M! , max_statement_time=0 */"
)

// Warm logs in for a Run that is about to be called.
func Warm(ctx context.Context, login wire.Login) { login.Warm(ctx, 2, setup) }

// committedQuery avoids the statements that wait behind stuck commits.
func committedQuery(flavor topology.Flavor) string {
	if flavor == topology.MySQL {
		return "SELECT CONCAT(@@global.gtid_executed, ' ')" // never empty
	}
	return "SELECT GROUP_CONCAT(VARIABLE_VALUE ORDER BY VARIABLE_NAME) FROM information_schema.GLOBAL_STATUS " +
		"WHERE VARIABLE_NAME IN ('BINLOG_SNAPSHOT_FILE', 'BINLOG_SNAPSHOT_POSITION')"
}

// session is a row of the process list.
type session struct {
	ID                               uint64
	User, Host, Command, State, Info string
}

// sessionsAfter lists the sessions, in the same round trip as some statements.
func sessionsAfter(c *wire.Conn, statements ...string) ([]session, error) {
	results, err := c.Batch(append(statements, showSessions)...)
	if err != nil {
		return nil, err
	}
	return parseSessions(results[len(statements)]), nil
}

func parseSessions(result *mysql.Result) []session {
	const id, user, host, command, state, info = 0, 1, 2, 4, 6, 7
	list := make([]session, len(result.Values))
	for i, row := range result.Values {
		text := func(column int) string { return string(row[column].AsString()) }
		list[i] = session{row[id].AsUint64(), text(user), text(host), text(command), text(state), text(info)}
	}
	return list
}

// internal looks for appliers under an account only where there is a channel: a client that passed for one could be told of success.
func (s session) internal(server *topology.Server) bool {
	flavor := server.Flavor
	if len(server.Replication) == 0 {
		flavor = topology.FlavorUnknown
	}
	thread := processlist.Thread{User: s.User, Host: s.Host, Command: s.Command, State: s.State, Statement: s.Info}
	return thread.Replicates(flavor) || s.User == "event_scheduler" || s.Command == "Daemon"
}

// logsIn also checks the command, because MariaDB shows the same user for a routine with an anonymous definer.
func (s session) logsIn() bool { return s.User == "unauthenticated user" && s.Command == "Connect" }

func (s session) waitsForAcknowledgement() bool {
	return strings.HasPrefix(s.State, "Waiting for semi-sync ACK")
}

// commitStatement allows for the comments that tracing libraries add.
var commitStatement = regexp.MustCompile(`(?is)^\s*(/\*.*?\*/\s*)*COMMIT\b`)

func (s session) commits() bool {
	explicit := s.State == "starting" && commitStatement.MatchString(s.Info) // MariaDB has no state for it
	return explicit || s.State == "Commit" || s.State == "waiting for handler commit" || s.waitsForAcknowledgement()
}

var readLockStatement = regexp.MustCompile(`(?is)^\s*(/\*.*?\*/\s*)*FLUSH\b.*\bREAD\s+LOCK\b`)

func (s session) requestsReadLock() bool { return readLockStatement.MatchString(s.Info) }

// waitsForOtherRequest is true on MariaDB, which handles one request for the read lock at a time. The later ones hold up no write.
func (s session) waitsForOtherRequest() bool {
	return s.State == "Waiting while replication worker thread pool is busy"
}

func (s session) queuesForReadLock() bool {
	return slices.Contains([]string{
		"Waiting for backup lock", "Waiting for global read lock", "Waiting for commit lock", "Waiting for table flush",
	}, s.State)
}
