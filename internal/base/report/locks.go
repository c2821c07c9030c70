package report

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// The names of a session's locks begin with CHANNEL_ID_, where ID is its connection ID. They end with:
//
//	on       while its monitor is the primary monitor
//	hHEADER  while the report with that header is complete; h0 for the empty report
//	N_D      if hexadecimal digit N of the packed report is D, and D is not zero

// Channel begins the names of a cluster's locks.
type Channel string

// NewChannel derives the names from cluster_key, because any account can test or take a lock whose name it knows.
// The key is no protection on a server that lists the names of its locks.
func NewChannel(marker, key string) Channel {
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte("report " + marker))
	return Channel(fmt.Sprintf("lockstep_r%x", h.Sum(nil)[:7]))
}

func (c Channel) prefix(session uint64) string { return fmt.Sprintf("%s_%d_", c, session) }

func (c Channel) onLock(session uint64) string { return "'" + c.prefix(session) + "on'" }

func (c Channel) headerLock(session uint64, h Header) string {
	return fmt.Sprintf("'%sh%x'", c.prefix(session), uint64(h))
}

// Exchange is what a monitor's probes write and look for. With the zero value they do neither.
type Exchange struct {
	Channel Channel
	// Leads is true in the primary monitor, whose report is Own.
	Leads bool
	Own   Packed
	// Known identifies the report that a secondary has read last.
	Known Header
}

// State is what the holder of a server lock shows on that server.
type State uint8

// The states, in the order of the arguments in SignalColumn.
const (
	Absent    State = iota // it makes no report on this channel
	Nothing                // its report is empty
	Unchanged              // its report is the known one
	Changed                // it has another report, or has failed to write one
)

// Signal is the result of one probe. Holder is zero if the probe has not looked.
type Signal struct {
	Holder uint64
	Known  Header
	State  State
}

// SignalColumn is the column of a probe that yields the State of a connection's report.
func (x Exchange) SignalColumn(holder uint64) string {
	c := x.Channel
	return fmt.Sprintf("FIELD(%d,IS_USED_LOCK(%s),IS_USED_LOCK(%s),IS_USED_LOCK(%s))",
		holder, c.headerLock(holder, 0), c.headerLock(holder, x.Known), c.onLock(holder))
}

// maxFailures is after how many failed writes in a row a session only withdraws its report.
const maxFailures = 3

// Writer keeps the locks of one session in step with its monitor's report.
type Writer struct {
	Session uint64
	// written is the last report that was sent, and leftovers are those of which the session may hold locks.
	written   Exchange
	leftovers []Exchange
	failures  int
}

// Statements returns the statements that are due, each with its semicolon. Unless there are none, call Done with their outcome.
func (w *Writer) Statements(x Exchange) string {
	if x.Known = 0; !x.Leads {
		x = Exchange{}
	}
	givenUp := w.failures >= maxFailures
	if x == w.written && (w.failures == 0 || givenUp) {
		return ""
	}
	var sql strings.Builder
	do := func(format string, a ...any) { fmt.Fprintf(&sql, "DO "+format+";", a...) }
	for _, old := range slices.Compact(append(slices.Clone(w.leftovers), w.written)) {
		if old.Leads {
			do("RELEASE_LOCK(%s)", old.Channel.headerLock(w.Session, old.Own.Header()))
		}
		if old.Leads && old.Channel != x.Channel {
			do("RELEASE_LOCK(%s)", old.Channel.onLock(w.Session))
		}
	}
	if x.Leads {
		do("IF(IS_USED_LOCK(%s),0,GET_LOCK(%[1]s,0))", x.Channel.onLock(w.Session))
	}
	if w.written = x; !givenUp {
		for _, old := range w.leftovers {
			sql.WriteString(w.eachDigit("RELEASE_LOCK(%s)", old))
		}
		sql.WriteString(w.eachDigit("GET_LOCK(%s,0)", x))
		w.leftovers = append(w.leftovers, x)
	}
	if x.Leads && (!givenUp || x.Own == "") {
		do("GET_LOCK(%s,0)", x.Channel.headerLock(w.Session, x.Own.Header()))
	}
	return sql.String()
}

// Done takes in whether the server has run all the last statements.
func (w *Writer) Done(ok bool) {
	if !ok || w.failures >= maxFailures {
		w.failures++
		return
	}
	w.failures, w.leftovers = 0, []Exchange{w.written}
}

// eachDigit applies a lock function to the digits of a report. The server runs the loop, so the statement stays within a few packets.
func (w *Writer) eachDigit(call string, x Exchange) string {
	if x.Own == "" {
		return ""
	}
	const rowSize = 16 * wordSize
	var rows []string
	for at := 0; at < len(x.Own); at += rowSize {
		rows = append(rows, fmt.Sprintf("SELECT %d n,'%x' t", at/rowSize, string(x.Own[at:min(at+rowSize, len(x.Own))])))
	}
	const digit = "MID(a.t,b.n*16+c.n+1,1)"
	lock := "CONCAT('" + x.Channel.prefix(w.Session) + "'," + position + ",'_'," + digit + ")"
	return fmt.Sprintf("DO (SELECT SUM(%s) FROM (%s) a,%s b,%[3]s c WHERE %s>'0');",
		fmt.Sprintf(call, lock), strings.Join(rows, " UNION ALL "), numbers(16), digit)
}

// position is the number of a digit, from three tables of numbers.
const position = "a.n*256+b.n*16+c.n"

// numbers is a table whose column n counts from zero.
func numbers(count int) string {
	var sql strings.Builder
	for n := 1; n < count; n++ {
		fmt.Fprintf(&sql, " UNION SELECT %d", n)
	}
	return "(SELECT 0 n" + sql.String() + ")"
}

// wordsQuery yields the first words of a connection's report.
func (c Channel) wordsQuery(holder uint64, words int) string {
	var holders strings.Builder
	for digit := 1; digit < 16; digit++ {
		fmt.Fprintf(&holders, ",IS_USED_LOCK(CONCAT('%s',%s,'_%x'))", c.prefix(holder), position, digit)
	}
	return fmt.Sprintf("SELECT a.n*16+b.n AS w,BIT_OR(FIELD(%d%s)<<(60-4*c.n)) AS report_word FROM %s a,%s b,%[4]s c"+
		" WHERE a.n*16+b.n<%d GROUP BY w ORDER BY w", holder, holders.String(), numbers((words+15)/16), numbers(16), words)
}

// Fetch reads a connection's report with two queries. The result is damaged if the report changes meanwhile.
func (c Channel) Fetch(holder uint64, query func(sql string) ([]sqlrows.Table, error)) (Packed, error) {
	read := func(words int) (Packed, error) {
		tables, err := query(c.wordsQuery(holder, words))
		if err != nil || len(tables) == 0 {
			return "", err
		}
		var data []byte
		for i := range tables[0].Rows {
			word, _, _ := tables[0].Row(i).Uint("report_word") // the checksum covers a bad value
			data = binary.BigEndian.AppendUint64(data, word)
		}
		return Packed(data), nil
	}
	p, err := read(1)
	if words := p.Header().words(); words > 1 && words <= maxSize/wordSize {
		return read(words)
	}
	return p, err
}
