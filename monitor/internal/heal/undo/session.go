package undo

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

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
	idleTimeout,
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

// digest identifies the rows that a key selects, in any order. It is zero if there are none.
type digest struct {
	rows int
	// sum adds up the hashes of the rows. With XOR, two equal rows would cancel each other.
	sum [sha256.Size / 8]uint64
}

func (d *digest) add(hash []byte) {
	d.rows++
	for i := range d.sum {
		d.sum[i] += binary.LittleEndian.Uint64(hash[8*i:])
	}
}

// How rows are read.
const (
	unlocked = ""
	locked   = " LOCK IN SHARE MODE" // FOR UPDATE would need more than the SELECT privilege
)

// read returns the digest of the rows with each key.
func (s *session) read(t *table, keys []key, locking string) ([]digest, error) {
	var which strings.Builder
	conditions := make([]string, len(keys))
	for i, k := range keys {
		fmt.Fprintf(&which, " WHEN %s THEN %d", k, i)
		conditions[i] = string(k)
	}
	query := fmt.Sprintf("SELECT CASE%s END,%s FROM %s WHERE %s%s", &which, t.selectList(), t.name, strings.Join(conditions, " OR "), locking)
	digests := make([]digest, len(keys))
	err := s.conn.Stream(query, func(row []mysql.FieldValue) error {
		i := row[0].AsUint64()
		if row[0].Type == mysql.FieldValueTypeNull || i >= uint64(len(keys)) {
			return fmt.Errorf("the key of %s does not identify a row", t.name)
		}
		h := sha256.New()
		for _, v := range row[1:] {
			switch v.Type {
			case mysql.FieldValueTypeNull:
				fmt.Fprint(h, "null,")
			case mysql.FieldValueTypeString:
				fmt.Fprintf(h, "%d:%s,", len(v.AsString()), v.AsString())
			default:
				fmt.Fprintf(h, "%d,", v.AsUint64()) // the bits of any number
			}
		}
		digests[i].add(h.Sum(nil))
		return nil
	})
	return digests, err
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
