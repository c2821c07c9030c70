package routing

import (
	"context"
	"database/sql/driver"
	"errors"
)

// driverStmt is what go-sql-driver's statements can do.
type driverStmt interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

// prepared is a statement on one server connection. database/sql makes a stmt for each conn, and
// conns take turns on server connections, so stmts with the same text share it.
type prepared struct {
	driverStmt
	rc    *realConn
	query string
	users int // guarded by rc.mu
}

// prepare returns a statement that the caller must release. The caller has borrowed the connection.
func (c *realConn) prepare(ctx context.Context, query string) (*prepared, error) {
	if p := c.share(query); p != nil {
		return p, nil
	}
	st, err := c.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}
	full, ok := st.(driverStmt)
	if !ok {
		return nil, errors.Join(errMethods, st.Close())
	}
	p := &prepared{driverStmt: full, rc: c, query: query, users: 1}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.statements[query] = p
	return p, nil
}

// share returns the statement if it is already prepared, otherwise nil.
func (c *realConn) share(query string) *prepared {
	if c.private {
		return nil // after USE or SET sql_mode the same text may mean something else
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.statements[query]
	if p != nil {
		p.users++
	}
	return p
}

// release gives up a statement. Another goroutine may be using the connection, so the statement is
// left for closeUnused.
func (p *prepared) release() {
	c := p.rc
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.users--; p.users > 0 {
		return
	}
	if c.statements[p.query] == p {
		delete(c.statements, p.query)
	}
	c.unused = append(c.unused, p)
}

// closeUnused closes the released statements. The caller has borrowed the connection.
func (c *realConn) closeUnused() error {
	c.mu.Lock()
	unused := c.unused
	c.unused = nil
	c.mu.Unlock()
	var err error
	for _, p := range unused {
		err = errors.Join(err, p.Close())
	}
	return err
}
