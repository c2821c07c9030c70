package undo

import (
	"cmp"
	"context"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/wire"
	"github.com/lockstep-ha/lockstep/topology"
)

// session is a connection whose results do not depend on the server's defaults.
type session struct {
	conn    *wire.Conn
	mariaDB bool
	queued  []request
}

const idleTimeout = "SET wait_timeout=3600"

var setup = []string{
	"SET NAMES utf8mb4",
	"SET character_set_results=binary, time_zone='+00:00', sql_mode='ALLOW_INVALID_DATES', autocommit=1, completion_type=0, " +
		"sql_select_limit=1000000000, sql_big_selects=1, lock_wait_timeout=5, innodb_lock_wait_timeout=1",
	idleTimeout + " /*M! , in_predicate_conversion_threshold=0 */", // a long IN list would become a join
	"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ WRITE",
}

// Warm logs in for a function of this package that is about to be called.
func Warm(ctx context.Context, server wire.Login) { server.Warm(ctx, 1, setup...) }

func open(ctx context.Context, server wire.Login) (*session, error) {
	conn, err := server.Open(ctx, setup...)
	if err != nil {
		return nil, err
	}
	return &session{conn: conn, mariaDB: server.Flavor == topology.MariaDB}, nil
}

// close ends a connection that has not been kept, which rolls back its transaction.
func (s *session) close() { s.conn.Close() }

// exec takes one round trip. A BINLOG statement with rows must be alone, because it resets the state of the server's parser.
func (s *session) exec(statements ...string) error { return s.conn.Exec(statements...) }

// value returns the value of an expression, after the queued statements.
func (s *session) value(expression string) (value string, err error) {
	s.queue("SELECT "+expression, func(rows [][]string, err error) error {
		if err != nil || len(rows) != 1 {
			return cmp.Or(err, fmt.Errorf("SELECT %s returned %d rows", expression, len(rows)))
		}
		value = rows[0][0]
		return nil
	})
	err = s.flush()
	return value, err
}

// queueReplay readies the session for unlogged BINLOG statements. It changes nothing outside the session.
func (s *session) queueReplay(f format) {
	statements, needed := []string{"SET sql_log_bin=0", binlogStatement(f.description)}, "BINLOG ADMIN and BINLOG REPLAY"
	if !s.mariaDB { // a format description leaves gtid_next undetermined
		statements, needed = append(statements, "SET gtid_next='AUTOMATIC'"), "SYSTEM_VARIABLES_ADMIN and BINLOG_ADMIN"
	}
	for _, statement := range statements {
		s.queue(statement, func(_ [][]string, err error) error {
			if wire.HasCode(err, sqlcode.SpecificAccessDenied) {
				return refuse(Privilege, "the monitor's account needs the privileges %s", needed)
			}
			return err
		})
	}
}
