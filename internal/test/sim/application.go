package sim

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// transaction is the explicit transaction of a live session.
type transaction struct{ open, changed bool }

var (
	dmlRE   = regexp.MustCompile(`(?i)^(INSERT|UPDATE|DELETE|REPLACE)\s`)
	beginRE = regexp.MustCompile(`(?i)^(BEGIN|START TRANSACTION( READ (ONLY|WRITE))?)$`)
	modeRE  = regexp.MustCompile(`(?i)^SET (SESSION )?TRANSACTION `)
	awaitRE = regexp.MustCompile(`^SELECT MASTER_GTID_WAIT\('\d+-\d+-(\d+)',(\d+\.\d+)\)$`)

	errReadOnly = sqlError(1290, "The MariaDB server is running with the --read-only option so it cannot execute this statement")
)

// application begins a statement that changes an application's data, controls a transaction, or serves a router's token.
// It returns nil for any other.
func (e *engine) application(ses *session, sql string) (ended func() (answer, bool)) {
	if m := awaitRE.FindStringSubmatch(sql); m != nil {
		return e.awaitPosition(m[1], m[2])
	}
	var out answer
	switch tx := &ses.transaction; {
	case sql == "SELECT @@last_gtid" && ses.lastWrite == nil:
		out = oneValue("")
	case sql == "SELECT @@last_gtid":
		out = oneValue(ses.lastWrite.gtid.String())
	case modeRE.MatchString(sql): // without rows, the modes do not differ
	case beginRE.MatchString(sql):
		*tx = transaction{open: true}
	case strings.EqualFold(sql, "COMMIT") && tx.changed:
		*tx = transaction{}
		return e.write(ses)
	case strings.EqualFold(sql, "COMMIT"), strings.EqualFold(sql, "ROLLBACK"):
		*tx = transaction{}
	case !dmlRE.MatchString(sql), strings.Contains(sql, " `lockstep`.`"):
		return nil
	case !tx.open:
		return e.write(ses)
	case e.s.readOnly:
		out.err = errReadOnly
	default:
		tx.changed = true
	}
	return func() (answer, bool) { return out, true }
}

// awaitPosition is MASTER_GTID_WAIT.
func (e *engine) awaitPosition(sequence, seconds string) (ended func() (answer, bool)) {
	wanted, _ := strconv.ParseUint(sequence, 10, 64) // too large a number is never reached
	limit, _ := time.ParseDuration(seconds + "s")
	end := e.l.c.w.now + limit
	return func() (answer, bool) {
		if e.s.slave.Seq >= wanted {
			return oneValue("0"), true
		}
		return oneValue("-1"), e.l.c.w.now >= end
	}
}

func oneValue(text string) answer {
	return answer{tables: []sqlrows.Table{newTable([]string{"value"}, []string{text})}}
}

// write begins to commit a transaction of an application.
func (e *engine) write(ses *session) (ended func() (answer, bool)) {
	var refused error
	w := &write{c: e.l.c, sent: e.l.c.w.now}
	e.s.awake(func() {
		switch {
		case !e.s.up:
		case e.s.readOnly:
			refused = errReadOnly
		default:
			e.l.writes = append(e.l.writes, w)
			ses.lastWrite = w
			e.s.commit(w)
		}
	})
	return func() (answer, bool) { return answer{err: refused}, refused != nil || w.acked }
}
