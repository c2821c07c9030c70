package sim

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// waitingQuery is the query ID of the oldest commit that waits; zero for none. No two commits share one.
func (s *server) waitingQuery() int {
	if len(s.waiting) == 0 {
		return 0
	}
	return s.boots<<24 + s.waiting[0].place + 1
}

// killQuery is a monitor's KILL QUERY ID. It confirms the commit group, which a semi-sync replica must have received (P1).
func (s *server) killQuery(ses *session, id string, out *answer) {
	if id != strconv.Itoa(s.waitingQuery()) {
		out.err = sqlError(1957, "Unknown query id: %s", id)
		return
	}
	s.noTx++
	for _, c := range s.waiting[:ses.waitingGroup] {
		by := slices.IndexFunc(s.c.servers, func(r *server) bool { return r.semi.replica && r.arrived[s.log[c.place]] == c.w })
		if by < 0 {
			s.c.w.fail("P1", "%s confirms %s on %s, which no semi-sync replica has received", ses.owner, s.log[c.place], s.name)
			return
		}
		s.waiting, s.data.loggedAt = s.waiting[1:], s.c.w.now
		c.w.done(s.c.servers[by])
	}
}

// commitEmpty is a monitor's empty transaction on MySQL, which is skipped if its GTID is taken.
func (s *server) commitEmpty(ses *session, sql string, out *answer) (time.Duration, func()) {
	if !ses.repeats {
		s.c.check.statement(s, ses, sql)
		s.logf("%s: %s", ses.owner, sql)
		if !s.readOnly && strings.HasSuffix(sql, "'"+setOf(s.nextGTID()).String()+"')") {
			ses.lastWrite = &write{c: s.c, from: ses.of, sent: s.c.w.now, empty: true}
			s.commit(ses.lastWrite)
		}
	}
	if slices.ContainsFunc(s.waiting, func(c *commit) bool { return c.w == ses.lastWrite }) {
		return 100 * time.Millisecond, func() { out.again = true }
	}
	return 0, nil
}
