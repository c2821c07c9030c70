package fakedb

import (
	"errors"

	"github.com/go-sql-driver/mysql"
)

// Engine has what the fake server itself has not: data and replication.
type Engine interface {
	// Refresh has the server show what holds now. It is called before each statement.
	Refresh(s *Server)
	// Exec carries out a statement that changes the server, or that it does not know. One
	// without a result has no columns. The client gets the error, as a *mysql.MySQLError
	// with its number. It must return when the session ends.
	Exec(st Statement) (columns []string, rows [][]string, err error)
}

// Statement is one that an Engine is to carry out.
type Statement struct {
	SQL string
	// Session is the id of the connection, Ended is closed when that ends.
	Session uint32
	Ended   <-chan struct{}
	// Local is the text of a user variable, such as @x.
	Local func(name string) string
}

// run carries out a statement.
func (ss *session) run(st prepared) (*table, *sqlError) {
	e := ss.srv.engine
	if e == nil {
		return st.run(ss)
	}
	if !st.foreign {
		e.Refresh(ss.srv)
		if t, err := st.run(ss); err == nil || err.number != errUnknownVariable {
			return t, err
		}
	}
	return resultOf(e.Exec(Statement{st.text, ss.id, ss.ended, func(name string) string { return ss.locals[name].text() }}))
}

// resultOf makes a table of texts; nil is that of a statement without a result.
func resultOf(columns []string, rows [][]string, err error) (*table, *sqlError) {
	var my *mysql.MySQLError
	switch {
	case errors.As(err, &my):
		return nil, &sqlError{my.Number, "HY000", my.Message}
	case err != nil:
		return nil, &sqlError{1045, "28000", err.Error()}
	case len(columns) == 0:
		return nil, nil
	}
	t := &table{}
	for _, c := range columns {
		t.columns = append(t.columns, column{name: c})
	}
	for _, r := range rows {
		var row []value
		for _, cell := range r {
			row = append(row, str(cell))
		}
		t.rows = append(t.rows, row)
	}
	return t, nil
}
