package checks

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// maxFilesBack bounds the search for the file in which the errant transactions begin.
const maxFilesBack = 50

// headEvents begin a file: the format, the start of the encryption, and the state.
const headEvents = 3

var (
	errLogGone = errors.New("the newest binary logs do not reach back to the first errant transaction")
	// gtidEvent matches the event that begins a MariaDB transaction. BEGIN or XA START precedes all but a lone statement.
	gtidEvent = regexp.MustCompile(`^(.* )?GTID (\d+-\d+-\d+)`)
)

// logCursor reads one domain of a MariaDB server's binary log. A GTID state names only the last transaction of each writer, so
// the cursor has to begin before the first errant one and see everything since.
type logCursor struct {
	topology.LogPosition
	// overlaps is set if the event at that position has been read. Since 11.4, the events within a transaction do not show their ends.
	overlaps         bool
	domain, serverID uint64
	// unread is the highest number of the server's own transactions from before the cursor began, and changed the highest since
	// then that may have changed data.
	unread, changed uint64
	// last and lastOwn have been judged. begun is a lone statement of which only the GTID has been read.
	last, lastOwn, begun gtid.GTID
	// regular is the last transaction that is not errant.
	regular gtid.GTID
}

// newLogCursor begins at a position. The state may be from a later moment, but from no earlier one.
func newLogCursor(s *topology.Server, at topology.LogPosition, state gtid.State) logCursor {
	c := logCursor{LogPosition: at, domain: s.DomainID, serverID: s.ServerID}
	for id := range state.All() {
		if uint64(id.Domain) == c.domain {
			c.last, c.regular = id, id
			if uint64(id.Server) == c.serverID {
				c.unread = id.Seq
			}
		}
	}
	return c
}

// precedes reports whether the cursor began before all of the server's own transactions beyond a number.
func (c *logCursor) precedes(known uint64) bool { return c.File != "" && c.unread <= known }

// read takes in a page. known is the number of the server's last own transaction that the primary has.
func (c *logCursor) read(page *sqlrows.Table, known uint64) error {
	for k := range page.Rows {
		row := page.Row(k)
		kind, info := row.String("Event_type"), row.String("Info")
		offset, _, err := row.Uint("Pos")
		if err != nil {
			return err
		}
		if c.overlaps && offset == c.Offset {
			continue
		}
		c.Offset, c.overlaps = offset, true
		if c.begun.Seq != 0 {
			statement := ""
			if kind == "Query" || kind == "Query_compressed" {
				statement = info
			}
			c.judge(c.begun, known, statement)
			c.begun = gtid.GTID{}
		}
		if kind != "Gtid" {
			continue
		}
		match := gtidEvent.FindStringSubmatch(info)
		if match == nil {
			return gtid.ErrMalformed
		}
		switch id, err := gtid.ParseGTID(match[2]); {
		case err != nil:
			return err
		case uint64(id.Domain) != c.domain:
		case match[1] == "":
			c.begun = id
		default:
			c.judge(id, known, "")
		}
	}
	return nil
}

// judge takes in a transaction. Its statement is "" unless that is all of it.
func (c *logCursor) judge(id gtid.GTID, known uint64, statement string) {
	own := uint64(id.Server) == c.serverID
	if !own || id.Seq <= known {
		// A parallel applier skips a transaction that collides with an errant one at its commit, and commits the rest of its group.
		if c.last != c.regular && id.Seq > c.regular.Seq+1 {
			c.changed = max(c.changed, c.last.Seq)
		}
		c.regular = id
	}
	if own {
		c.lastOwn = id
		if !changesNothing(statement) {
			c.changed = max(c.changed, id.Seq)
		}
	}
	c.last = id
}

// advance reads on until a question is answered, or for maxPages. It goes back to the start of a file if it began too late.
func (c *logCursor) advance(ctx context.Context, log *binlogPages, q logQuestion) error {
	files, err := log.starts(ctx)
	if err == nil && !c.precedes(q.known) {
		*c, err = cursorBefore(ctx, log, files, q.known)
	}
	if err != nil {
		return err
	}
	for pages := 0; pages < maxPages && q.answer(c) == topology.Unknown; pages++ {
		page, err := log.events(ctx, c.LogPosition, eventsPerPage)
		if err = errors.Join(err, c.read(&page, q.known)); err != nil {
			return err
		}
		if len(page.Rows) == eventsPerPage {
			continue
		}
		i := slices.IndexFunc(files, func(p topology.LogPosition) bool { return p.File == c.File })
		if i < 0 || i+1 == len(files) {
			break
		}
		c.LogPosition, c.overlaps = files[i+1], false
	}
	return nil
}

// cursorBefore returns a cursor at the start of the newest file that precedes the errant transactions.
func cursorBefore(ctx context.Context, log *binlogPages, files []topology.LogPosition, known uint64) (logCursor, error) {
	for _, file := range slices.Backward(files[max(len(files)-maxFilesBack, 0):]) {
		head, err := log.events(ctx, file, headEvents)
		if err != nil {
			return logCursor{}, err
		}
		for k := range head.Rows {
			if row := head.Row(k); row.String("Event_type") == "Gtid_list" {
				state, err := gtid.ParseState(strings.Trim(row.String("Info"), "[]"))
				if c := newLogCursor(&log.server, file, state); err != nil || c.precedes(known) {
					return c, err
				}
			}
		}
	}
	return logCursor{}, errLogGone
}

// cursorAtEnd returns a cursor at the end of a server's binary log.
func cursorAtEnd(ctx context.Context, log *binlogPages) (logCursor, error) {
	status, err := lookTable(ctx, log.side, log.server.Name, "SHOW MASTER STATUS")
	if err != nil || len(status.Rows) == 0 {
		return logCursor{}, err
	}
	later, err := lookTable(ctx, log.side, log.server.Name, "SELECT @@global.gtid_binlog_state AS state")
	if err != nil || len(later.Rows) == 0 {
		return logCursor{}, err
	}
	offset, _, badOffset := status.Row(0).Uint("Position")
	state, badState := gtid.ParseState(later.Row(0).String("state"))
	end := topology.LogPosition{File: status.Row(0).String("File"), Offset: offset}
	return newLogCursor(&log.server, end, state), errors.Join(badOffset, badState)
}
