package checks

import (
	"cmp"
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
	// maxSurveyPages are ten million events, which is about a binary log file of 1 GB with small transactions. Each new
	// errant transaction renews that budget.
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
	return topology.ErrantIn(history, x.server, x.primary)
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
	at topology.LogPosition
	// pages have been read since the replica's errant GTIDs became budgetFor, which is "" before the first round.
	pages     int
	budgetFor string
	// current is the errant transaction at that position; empty within any other.
	current gtid.State
	// seen has the errant transactions of MySQL that were read, and seenUpTo the last of each domain and writer on MariaDB.
	seen     gtid.Set
	seenUpTo map[gtid.GTID]uint64
	// gap is set if some of those were not read, because they are purged or the budget has run out.
	gap         bool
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

// skipTo moves on to a position before which no errant transaction is unread. Once the reading has begun, it never moves back.
func (x *survey) skipTo(p topology.LogPosition) {
	// The number in a file's name can gain a digit.
	order := cmp.Or(cmp.Compare(len(p.File), len(x.at.File)), cmp.Compare(p.File, x.at.File), cmp.Compare(p.Offset, x.at.Offset))
	if p.File != "" && (order > 0 || x.budgetFor == "") {
		x.at = p
	}
}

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
	if x.current = errant; errant.IsEmpty() || x.covers(errant) && x.first.File != "" {
		return
	}
	if x.last = (loggedAt{LogPosition: x.at}); x.first.File == "" {
		x.first = x.last
	}
	x.markSeen(errant)
}

func (x *survey) markSeen(errant gtid.State) {
	x.seen = x.seen.Union(errant.Set())
	for id := range errant.All() {
		if x.seenUpTo == nil {
			x.seenUpTo = map[gtid.GTID]uint64{}
		}
		writer := gtid.GTID{Domain: id.Domain, Server: id.Server}
		x.seenUpTo[writer] = max(x.seenUpTo[writer], id.Seq)
	}
}

// giveUp ends the search for some errant transactions, so that only later ones are read.
func (x *survey) giveUp(errant gtid.State) {
	x.gap, x.current = x.gap || !x.finished(errant), gtid.State{}
	x.markSeen(errant)
}

// advance reads for one round. more is true if the round has ended before the errant transactions, the budget or the log did.
func (x *survey) advance(ctx context.Context, log *binlogPages, scope errantScope) (more bool, err error) {
	errant := scope.within(scope.server.BinlogState)
	if text := errant.String(); text != x.budgetFor {
		x.budgetFor, x.pages = text, 0
	}
	files, err := log.starts(ctx)
	if err == nil {
		err = x.seek(ctx, log, files, scope)
	}
	if err != nil || x.file(files) < 0 || x.finished(errant) {
		return false, err
	}
	for range min(pagesPerRound, maxSurveyPages-x.pages) {
		page, err := log.events(ctx, x.at, eventsPerPage)
		if err != nil {
			return false, err
		}
		x.pages++
		x.read(&page, scope)
		ended, next := len(page.Rows) < eventsPerPage, x.file(files)+1
		if ended {
			x.current = gtid.State{}
		}
		if x.finished(errant) || ended && next == len(files) {
			return false, nil
		}
		if ended {
			x.at = files[next]
		}
	}
	if x.pages >= maxSurveyPages {
		x.giveUp(errant)
		return false, nil
	}
	return true, nil
}

// file returns the index of the file that is being read; -1 if there is none yet, or if it is purged.
func (x *survey) file(files []topology.LogPosition) int {
	return slices.IndexFunc(files, func(p topology.LogPosition) bool { return p.File == x.at.File })
}

// seek moves on to the newest file that no unread errant transaction precedes. If there is none and the survey has no file, it
// begins as far back as it may, and gives up on what precedes that file.
func (x *survey) seek(ctx context.Context, log *binlogPages, files []topology.LogPosition, scope errantScope) error {
	reading := x.file(files)
	if reading >= 0 && (x.pages > 0 || !x.current.IsEmpty()) {
		return nil
	}
	for i, file := range slices.Backward(files[max(len(files)-maxFilesBack, reading+1):]) {
		head, err := log.events(ctx, file, headEvents)
		if err != nil {
			return err
		}
		var before gtid.State
		for k := range head.Rows {
			if kind := head.Row(k).String("Event_type"); kind == "Gtid_list" || kind == "Previous_gtids" {
				before = scope.within(parseHistory(kind, head.Row(k).String("Info")))
			}
		}
		if x.covers(before) || i == 0 && reading < 0 {
			x.giveUp(before)
			x.at = file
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
