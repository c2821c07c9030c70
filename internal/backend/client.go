package backend

import (
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"strconv"
	"strings"
	"sync"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// client is one connection of the driver. It bypasses database/sql, whose pool a session does not need, and which
// costs a goroutine for each connection and another for each query.
type client struct {
	// mu is held during a query, because the driver's connection is for one goroutine at a time.
	mu   sync.Mutex
	conn driverConn
}

type driverConn interface {
	driver.QueryerContext
	io.Closer
}

func newClient(ctx context.Context, connector driver.Connector) (*client, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	opened, err := connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	conn, ok := opened.(driverConn)
	if !ok {
		return nil, errors.Join(errors.New("the driver's connection takes no queries"), opened.Close())
	}
	return &client{conn: conn}, nil
}

// query returns the results that have columns, up to the first error. To interrupt it, close the socket.
func (c *client) query(sql string) (tables []sqlrows.Table, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	rows, err := c.conn.QueryContext(context.Background(), sql, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }() // all has been read, or there is an error already
	results, ok := rows.(driver.RowsNextResultSet)
	if !ok {
		return nil, errors.New("the driver returns only one result of a query")
	}
	for err == nil {
		var t sqlrows.Table
		if t, err = readTable(results); err != nil {
			return tables, err
		}
		if len(t.Columns) > 0 {
			tables = append(tables, t)
		}
		err = results.NextResultSet()
	}
	if errors.Is(err, io.EOF) {
		return tables, nil
	}
	return tables, err
}

// quit tells the server that the session ends, unless the socket has been closed, and closes it.
func (c *client) quit() {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.conn.Close() // the server may have gone
}

func readTable(rows driver.Rows) (sqlrows.Table, error) {
	t := sqlrows.Table{Columns: rows.Columns()}
	values := make([]driver.Value, len(t.Columns))
	for {
		if err := rows.Next(values); errors.Is(err, io.EOF) {
			return t, nil
		} else if err != nil {
			return t, err
		}
		shortenLoggedStatement(t.Columns, values)
		t.Rows = append(t.Rows, copyRow(t.Columns, values))
	}
}

// copyRow copies a row out of the driver's buffer. Its texts share one string, because a probe has over a hundred of them.
func copyRow(columns []string, values []driver.Value) []*string {
	size := 0
	for _, v := range values {
		text, _ := v.([]byte)
		size += len(text)
	}
	var all strings.Builder
	all.Grow(size)
	texts, row := make([]string, len(values)), make([]*string, len(values))
	for i, v := range values {
		switch v := v.(type) {
		case []byte:
			start := all.Len()
			all.Write(v)
			texts[i] = redactCell(columns[i], all.String()[start:])
		case int64:
			texts[i] = strconv.FormatInt(v, 10)
		case uint64:
			texts[i] = strconv.FormatUint(v, 10)
		case float32:
			texts[i] = strconv.FormatFloat(float64(v), 'g', -1, 32)
		case float64:
			texts[i] = strconv.FormatFloat(v, 'g', -1, 64)
		default: // NULL; the driver parses no other type without parseTime
			continue
		}
		row[i] = &texts[i]
	}
	return row
}
