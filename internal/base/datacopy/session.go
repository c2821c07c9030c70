package datacopy

import (
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/elide"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

const (
	connectLimit = 30 * time.Second
	// maxPacket is the highest max_allowed_packet of any server.
	maxPacket = 1 << 30
	// batchSize is how many short statements share a round trip.
	batchSize = 200
)

// Login returns the Config of a Server at host:port or unix:/path.
func Login(address, user, password string, encryption *tls.Config, optional bool) *mysql.Config {
	cfg := mysql.NewConfig()
	cfg.Net, cfg.Addr, cfg.User, cfg.Passwd = "tcp", address, user, password
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		cfg.Net, cfg.Addr = "unix", path
	}
	cfg.TLS, cfg.AllowFallbackToPlaintext = encryption, optional
	return cfg
}

// session is one connection. It is never reopened, so its locks and settings hold for every statement, and whoever
// kills it has ended the copy.
type session struct {
	server string
	db     *sql.DB
	conn   *sql.Conn
	// rowless is set if no statement reads or writes an application's rows, so that errors can keep their messages.
	rowless bool
}

func (s Server) open(ctx context.Context) (*session, error) {
	cfg := s.Config.Clone()
	cfg.MultiStatements, cfg.MaxAllowedPacket, cfg.Logger = true, maxPacket, &mysql.NopLogger{}
	connector, err := dialer.FallbackConnector(cfg, dialer.NewConnector)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	db := sql.OpenDB(connector)
	conn, err := db.Conn(ctx)
	if err != nil {
		_ = db.Close()
		return nil, fmt.Errorf("cannot log in to %s as %s: %w", s.Name, cfg.User, redact.Error(err))
	}
	return &session{server: s.Name, db: db, conn: conn}, nil
}

// Query runs statements on a connection of their own. They must not handle an application's rows, which an error could quote.
func (s Server) Query(ctx context.Context, statements string) ([]sqlrows.Table, error) {
	c, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	defer c.close()
	c.rowless = true
	if err := c.exec(ctx, serversql.SkipSlowLog, "SET SESSION sql_mode='', autocommit=1"); err != nil {
		return nil, err
	}
	return c.query(ctx, statements)
}

// widenReads saves most system calls of a long result. The driver reads 4 KiB at a time, or as much as the longest row that it has
// received, up to 256 KiB.
func (s *session) widenReads(ctx context.Context) error {
	_, err := s.query(ctx, "SELECT SPACE(250000)")
	return err
}

func (s *session) close() {
	_ = s.conn.Close()
	_ = s.db.Close()
}

func (s *session) failed(err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok && !s.rowless {
		e.Message = elide.ServerError(uint64(e.Number), e.Message)
	}
	return fmt.Errorf("on %s: %w", s.server, redact.Error(err))
}

func (s *session) exec(ctx context.Context, statements ...string) error {
	for batch := range slices.Chunk(statements, batchSize) {
		if _, err := s.conn.ExecContext(ctx, strings.Join(batch, ";")); err != nil {
			return s.failed(err)
		}
	}
	return nil
}

// define is exec for statements that create empty tables or other objects. Their errors quote only a definition, and are kept whole.
func (s *session) define(ctx context.Context, statements ...string) error {
	defer func(before bool) { s.rowless = before }(s.rowless)
	s.rowless = true
	return s.exec(ctx, statements...)
}

// query returns the results of those statements that have one.
func (s *session) query(ctx context.Context, statements ...string) (tables []sqlrows.Table, err error) {
	for batch := range slices.Chunk(statements, batchSize) {
		if tables, err = s.appendResults(ctx, tables, strings.Join(batch, ";")); err != nil {
			return nil, s.failed(err)
		}
	}
	return tables, nil
}

func (s *session) appendResults(ctx context.Context, tables []sqlrows.Table, statements string) ([]sqlrows.Table, error) {
	rows, err := s.conn.QueryContext(ctx, statements)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for more := true; more; more = rows.NextResultSet() {
		t, err := sqlrows.Read(rows)
		if err != nil {
			return nil, err
		}
		tables = append(tables, t)
	}
	return tables, rows.Err()
}

// rows returns the rows of all results, with "" for NULL.
func (s *session) rows(ctx context.Context, statements ...string) (out [][]string, err error) {
	tables, err := s.query(ctx, statements...)
	for _, t := range tables {
		for _, cells := range t.Rows {
			row := make([]string, len(cells))
			for i, cell := range cells {
				if cell != nil {
					row[i] = *cell
				}
			}
			out = append(out, row)
		}
	}
	return out, err
}

// row is for statements that return exactly one row together.
func (s *session) row(ctx context.Context, statements ...string) ([]string, error) {
	rows, err := s.rows(ctx, statements...)
	if err != nil {
		return nil, err
	}
	if len(rows) != 1 {
		return nil, s.failed(fmt.Errorf("a query returned %d rows instead of one", len(rows)))
	}
	return rows[0], nil
}

// column returns the first value of each row.
func (s *session) column(ctx context.Context, statements ...string) ([]string, error) {
	rows, err := s.rows(ctx, statements...)
	return each(rows, func(row []string) string { return row[0] }), err
}

func pointers[T any](values []T) []any {
	out := make([]any, len(values))
	for i := range values {
		out[i] = &values[i]
	}
	return out
}

func each[T any](items []T, text func(T) string) []string {
	out := make([]string, len(items))
	for i, item := range items {
		out[i] = text(item)
	}
	return out
}

// code is the number of a server's error, and zero for any other error.
func code(err error) uint16 {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return e.Number
	}
	return 0
}
