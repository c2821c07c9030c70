package sim

import (
	"regexp"
	"strings"
)

// transaction is the explicit transaction of a live session.
type transaction struct{ open, changed bool }

var (
	dmlRE   = regexp.MustCompile(`(?i)^(INSERT|UPDATE|DELETE|REPLACE)\s`)
	beginRE = regexp.MustCompile(`(?i)^(BEGIN|START TRANSACTION( READ (ONLY|WRITE))?)$`)

	errReadOnly = sqlError(1290, "The MariaDB server is running with the --read-only option so it cannot execute this statement")
)

// application begins a statement that changes an application's data, or controls a transaction. It returns nil for any other.
func (e *engine) application(ses *session, sql string) (ended func() (answer, bool)) {
	var err error
	switch tx := &ses.transaction; {
	case beginRE.MatchString(sql):
		*tx = transaction{open: true}
	case strings.EqualFold(sql, "COMMIT") && tx.changed:
		*tx = transaction{}
		return e.write()
	case strings.EqualFold(sql, "COMMIT"), strings.EqualFold(sql, "ROLLBACK"):
		*tx = transaction{}
	case !dmlRE.MatchString(sql), strings.Contains(sql, " `lockstep`.`"):
		return nil
	case !tx.open:
		return e.write()
	case e.s.readOnly:
		err = errReadOnly
	default:
		tx.changed = true
	}
	return func() (answer, bool) { return answer{err: err}, true }
}

// write begins to commit a transaction of an application.
func (e *engine) write() (ended func() (answer, bool)) {
	var refused error
	w := &write{c: e.l.c, sent: e.l.c.w.now}
	e.s.awake(func() {
		switch {
		case !e.s.up:
		case e.s.readOnly:
			refused = errReadOnly
		default:
			e.l.writes = append(e.l.writes, w)
			e.s.commit(w)
		}
	})
	return func() (answer, bool) { return answer{err: refused}, refused != nil || w.acked }
}
