package marks

import (
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/locks"
)

// NoTable is the Schema of a cluster that has no state table.
const NoTable = "-"

// Config describes the monitors of a cluster.
type Config struct {
	Schema   string
	Names    locks.Names
	Interval time.Duration
}

// Limit is how long a server may work on a statement of a Look. The next probe uses the same connection.
func (c Config) Limit() time.Duration { return max(c.Interval/4, 100*time.Millisecond) }

// access is what has come of reading a server's table.
type access uint8

const (
	unread access = iota
	found
	missing
	denied
)

// Sight is the result of a Look. The zero value is that of a server that has never been read.
type Sight struct {
	// at is when the look began, and replicates whether the server was a replica then.
	at         time.Duration
	replicates bool
	table      access
	rows       []row
	// account is the reader's, as SQL writes it.
	account string
	// holder is the trusted connection that held the server lock, or zero. The next two fields are its announcement.
	holder   uint64
	status   presence.Status
	operates bool
	failure  failure
}

// failure describes the looks that have failed since a Sight. The zero value means none.
type failure struct {
	// at and replicates are those of the last look.
	at         time.Duration
	replicates bool
	happened   bool
	// errors counts the server's errors, of which code is the last. A lost answer is none.
	errors int
	code   uint16
}

// row is a row of the state table.
type row struct {
	cluster, id, name, value string
	version                  uint64
	// at is when the row was set. The stamp is not timed.
	at    time.Duration
	timed bool
}

// Due reports whether to look at a server again. A server that has begun to replicate may be in the middle of a flashback.
func (c Config) Due(last Sight, now time.Duration, replicates bool) bool {
	if last.table == unread && last.failure.errors == 0 {
		return true
	}
	at, replicated := last.at, last.replicates
	if f := last.failure; f.happened {
		at, replicated = f.at, f.replicates
	}
	expires := c.expired(last, now) && !c.expired(last, at) // one failed look must not move the reads
	return now-at >= c.Interval*3/4 || expires || replicates && !replicated
}

// expired reports whether a sight is too old to rely on. It outlasts one failed look. The tick of the second can come a little
// before two intervals have passed.
func (c Config) expired(s Sight, now time.Duration) bool {
	return s.table == unread || now-s.at > c.Interval*7/4
}

// Look is one reading of a server. Until it is Done, the caller sends the statement of Next, and gives the answer to Take.
type Look struct {
	config Config
	last   Sight
	sight  Sight
	// failed is set if there is no result. last then has the failure.
	done, failed bool
}

// Look begins a reading of a server, whose server lock a probe has just shown.
func (c Config) Look(last Sight, now time.Duration, replicates bool, lock locks.Lock) *Look {
	l := &Look{config: c, last: last, sight: Sight{at: now, replicates: replicates}}
	if lock.State == locks.Other && lock.Holder.Trusted {
		l.sight.holder = lock.Holder.ConnectionID
	}
	if c.Schema == NoTable {
		l.sight.table = missing
	}
	return l
}

// Patience is how long to wait for an answer, if the last probe took some time. The first reads depend on the first look.
func (l *Look) Patience(probe time.Duration) time.Duration {
	limit := l.config.Limit()
	if l.last.table == unread {
		return limit + max(l.config.Interval, limit)
	}
	if l.last.failure.happened { // only the server's own timeout tells a locked table from a lost answer
		return 2 * limit
	}
	return limit + min(probe, limit)
}

// Done reports whether no statement is left.
func (l *Look) Done() bool { return l.done }

// Next returns the next statement. The session alone is asked if the table has given no row.
func (l *Look) Next() string {
	names := l.config.Names
	session := "CURRENT_USER() AS account, " + presence.SettingsExpression(names.Marker, names.Server, l.sight.holder) + " AS announced"
	if l.sight.table != unread {
		return "SELECT " + session
	}
	return statetable.Table{Schema: l.config.Schema}.SelectMarks(session)
}

// Take takes the answer to the last statement. code is the number of the server's error, if err is such an error.
func (l *Look) Take(t sqlrows.Table, code uint16, err error) {
	switch s := &l.sight; {
	case statetable.Denied(code) || code == sqlcode.ColumnAccessDenied:
		s.table, s.account = denied, l.last.account
		l.done = s.account != ""
		return
	case statetable.Missing(code):
		s.table = missing
		return
	case err != nil:
		l.done, l.failed = true, true
		f := &l.last.failure
		f.at, f.replicates, f.happened = s.at, s.replicates, true
		if code != 0 {
			f.errors, f.code = f.errors+1, code
		}
		return
	case s.table == unread:
		s.table, s.rows = found, parseRows(&t, s.at)
	default:
		l.done = true
	}
	if len(t.Rows) == 0 {
		return
	}
	if digits, has := t.Row(0).Value("announced"); has {
		l.sight.status, l.sight.operates = presence.ParseSettings(digits)
		l.sight.account, l.done = quoteAccount(t.Row(0).String("account")), true
	}
}

// Sight returns the result, or the previous one if the look has failed.
func (l *Look) Sight() Sight {
	if !l.done || l.failed {
		return l.last
	}
	return l.sight
}

func parseRows(t *sqlrows.Table, now time.Duration) (rows []row) {
	for i := range t.Rows {
		r := t.Row(i)
		version, _, _ := r.Uint("version") // any other copy outranks an invalid one
		age, err := strconv.ParseInt(r.String("age"), 10, 64)
		rows = append(rows, row{
			cluster: r.String("cluster"), id: statetable.IDOf(r.String("monitor")), name: r.String("name"), value: r.String("value"),
			version: version, at: now - time.Duration(age)*time.Microsecond, timed: err == nil,
		})
	}
	return rows
}

// quoteAccount quotes the result of CURRENT_USER(). A user name can contain @.
func quoteAccount(current string) string {
	user, host, _ := strings.CutLast(current, "@")
	return sqlquote.Identifier(user) + "@" + sqlquote.Identifier(host)
}
