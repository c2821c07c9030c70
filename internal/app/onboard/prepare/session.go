package prepare

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// statementTimeout is generous because STOP REPLICA waits for the transaction that is being applied.
const statementTimeout = 2 * time.Minute

// session is the administrator's connection to one server.
type session struct {
	*inspect.Conn
	cluster *Cluster
	facts   *Facts
	// patient is true if a statement may wait for a busy server, because no replication thread stays stopped meanwhile.
	patient bool
	// primary is true if the plan takes the server for the primary.
	primary bool
}

// with gives each use a connection of its own, so that no session setting outlives its step.
func (c *Cluster) with(ctx context.Context, f *Facts, use func(*session) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	conn, err := inspect.Open(ctx, c.logins[f.Name])
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(&session{Conn: conn, cluster: c, facts: f})
}

func (c *Cluster) ask(ctx context.Context, f *Facts, query string) (row sqlrows.Row, err error) {
	err = c.with(ctx, f, func(s *session) error {
		row, err = s.row(ctx, query)
		return err
	})
	return row, err
}

// run stops at the first action that fails.
func (s *session) run(ctx context.Context, actions ...Action) error {
	for _, a := range actions {
		if err := a.run(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) row(ctx context.Context, query string) (sqlrows.Row, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	t, err := s.Query(ctx, query)
	return t.Row(0), err
}

func (s *session) status(ctx context.Context, name string) (string, error) {
	row, err := s.row(ctx, "SHOW GLOBAL STATUS LIKE "+sqlquote.OneLine(name))
	return row.String("Value"), err
}
