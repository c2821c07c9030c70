package checks

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Limits of a survey.
const (
	// maxSurveyPages are ten million events, which is about a binary log file of 1 GB with small transactions.
	maxSurveyPages = 5000
	// pagesPerRound is what one background query reads. What it has found is shown before the next one begins.
	pagesPerRound = 100
	maxTables     = 1000
	// surveyPause follows a round that has failed or has reached the end, so that a job which keeps writing costs little.
	surveyPause = 10 * time.Second
)

// errantScope tells the errant transactions of a replica from its others.
type errantScope struct{ server, primary *topology.Server }

// within returns the errant part of a history of the replica.
func (x errantScope) within(history gtid.State) gtid.State {
	s, p := x.server, x.primary
	if s.Flavor == topology.MySQL {
		all := history.Set()
		return gtid.StateOfSet(all.ForUUID(s.UUID).Union(all.Intersect(s.ForeignErrant.Set())).Subtract(p.BinlogState.Set()))
	}
	errant, _ := gtid.NewState(slices.DeleteFunc(slices.Collect(history.All()), func(id gtid.GTID) bool { // a part of a state is valid
		own := uint64(id.Server) == s.ServerID || s.ForeignErrant.Contains(id)
		return !own || p.BinlogState.Contains(id) || p.Inherited.Contains(id)
	})...)
	return errant
}

// parseHistory reads the GTIDs that an event shows. What cannot be read is empty, and therefore not errant.
func parseHistory(kind, info string) (history gtid.State) {
	switch match := gtidEvent.FindStringSubmatch(info); {
	case kind == "Gtid_list":
		history, _ = gtid.ParseState(strings.Trim(info, "[]"))
	case match != nil:
		history, _ = gtid.ParseState(match[2])
	default:
		if _, quoted, found := strings.Cut(info, "'"); found {
			info = strings.TrimSuffix(quoted, "'")
		}
		set, _ := gtid.ParseSet(info)
		history = gtid.StateOfSet(set)
	}
	return history
}

// survey collects what the errant transactions of a replica did. Unlike the searches for harmless transactions, it covers all GTID
// domains, goes on after the first change, and decides no repair. Reading an event twice changes nothing.
type survey struct {
	// at is where the reading goes on. Without a file, it begins at the newest file that precedes the errant transactions.
	at    topology.LogPosition
	pages int
	// current is the errant transaction at that position; empty within any other.
	current gtid.State
	// seen has the errant transactions of MySQL that were read, and seenUpTo the last of each domain and writer on MariaDB.
	seen     gtid.Set
	seenUpTo map[gtid.GTID]uint64
	// purged is set if the earliest errant transactions are out of reach.
	purged      bool
	first, last loggedAt
	effects
}

// loggedAt is the place of a transaction. Its time is zero if that is not known.
type loggedAt struct {
	topology.LogPosition
	time time.Time
}

// clone returns a copy that a background query may change.
func (x *survey) clone() *survey {
	c := *x
	c.seenUpTo, c.tables = maps.Clone(x.seenUpTo), maps.Clone(x.tables)
	return &c
}

// covers reports whether the reading has reached the last of some errant transactions.
func (x *survey) covers(errant gtid.State) bool {
	for id := range errant.All() {
		if x.seenUpTo[gtid.GTID{Domain: id.Domain, Server: id.Server}] < id.Seq {
			return false
		}
	}
	return x.seen.Contains(errant.Set())
}

// finished reports whether nothing of some errant transactions is left to read.
func (x *survey) finished(errant gtid.State) bool { return x.current.IsEmpty() && x.covers(errant) }

// read takes in a page of the file at x.at.
func (x *survey) read(page *sqlrows.Table, scope errantScope) {
	for k := range page.Rows {
		row := page.Row(k)
		kind, info := row.String("Event_type"), row.String("Info")
		x.at.Offset, _, _ = row.Uint("Pos") // the server refuses a wrong offset
		switch {
		case kind == "Gtid" || kind == "Gtid_tagged" || kind == "Anonymous_Gtid":
			x.begin(scope.within(parseHistory(kind, info)))
		case !x.current.IsEmpty():
			x.note(x.current, kind, info)
		}
		if scope.server.Flavor == topology.MySQL { // the events of a compressed transaction all have one position
			x.at.Offset, _, _ = row.Uint("End_log_pos")
		}
	}
}

func (x *survey) begin(errant gtid.State) {
	if x.current = errant; x.covers(errant) {
		return
	}
	if x.last = (loggedAt{LogPosition: x.at}); x.first.File == "" {
		x.first = x.last
	}
	x.seen = x.seen.Union(errant.Set())
	for id := range errant.All() {
		if x.seenUpTo == nil {
			x.seenUpTo = map[gtid.GTID]uint64{}
		}
		x.seenUpTo[gtid.GTID{Domain: id.Domain, Server: id.Server}] = id.Seq
	}
}

// advance reads for one round. more is true if the round has ended before the errant transactions or the log did.
func (x *survey) advance(ctx context.Context, log *binlogPages, scope errantScope) (more bool, err error) {
	files, err := log.starts(ctx)
	file := func() int {
		return slices.IndexFunc(files, func(p topology.LogPosition) bool { return p.File == x.at.File })
	}
	if err == nil && file() < 0 {
		err = x.rewind(ctx, log, files, scope)
	}
	if err != nil || file() < 0 {
		return false, err
	}
	errant := scope.within(scope.server.BinlogState)
	for range min(pagesPerRound, maxSurveyPages-x.pages) {
		page, err := log.events(ctx, x.at, eventsPerPage)
		if err != nil {
			return false, err
		}
		x.pages++
		x.read(&page, scope)
		ended := len(page.Rows) < eventsPerPage
		if ended {
			x.current = gtid.State{}
		}
		if x.finished(errant) || ended && file()+1 == len(files) {
			return false, nil
		}
		if ended {
			x.at = files[file()+1]
		}
	}
	return true, nil
}

// rewind moves to the newest file before which the server had no errant transaction, or else as far back as it may.
func (x *survey) rewind(ctx context.Context, log *binlogPages, files []topology.LogPosition, scope errantScope) error {
	for _, file := range slices.Backward(files[max(len(files)-maxFilesBack, 0):]) {
		head, err := log.events(ctx, file, headEvents)
		if err != nil {
			return err
		}
		x.at, x.purged = file, false
		for k := range head.Rows {
			if kind := head.Row(k).String("Event_type"); kind == "Gtid_list" || kind == "Previous_gtids" {
				x.purged = !x.covers(scope.within(parseHistory(kind, head.Row(k).String("Info"))))
			}
		}
		if !x.purged {
			break
		}
	}
	return nil
}

// date adds the times, which SHOW BINLOG EVENTS does not show. A time that cannot be read is left out of the message.
func (x *survey) date(ctx context.Context, logs executor.BinlogDater, s *topology.Server) {
	for _, t := range []*loggedAt{&x.first, &x.last} {
		if logs != nil && t.File != "" && t.time.IsZero() {
			t.time, _ = logs.TimeAt(ctx, s, t.LogPosition)
		}
	}
}
