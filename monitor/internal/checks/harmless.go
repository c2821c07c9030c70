package checks

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Limits of the search for errant transactions that changed no data.
const (
	maxHarmless = 50000 // transactions
	maxPages    = 250
	// maxDetachedPages suffice for a package upgrade, and spare a failed primary that has real errant transactions.
	maxDetachedPages = 5
	maxBookmarks     = 8
	// harmlessRetry is the pause after a failed search.
	harmlessRetry = 30 * time.Second
)

// harmless finds the errant transactions of MySQL servers that changed no data. MySQL logs FLUSH, ANALYZE TABLE and
// OPTIMIZE TABLE even under super_read_only, so a job that runs on every server would rule out every successor.
type harmless struct {
	errant  *Errant
	logs    *closedBinlogs
	queries *queries[errantVerdict]
	known   map[string]errantVerdict
}

// errantVerdict says whether all transactions of a set are known to have changed no data.
type errantVerdict struct {
	set      gtid.Set
	harmless bool
}

// bookmark is a place in a server's binary log, and the transactions that the server itself had written by then.
type bookmark struct {
	topology.LogPosition
	own gtid.Set
}

// withBookmark adds the answer to SHOW MASTER STATUS. It keeps the last place before each of the latest own transactions.
func withBookmark(marks []bookmark, status []sqlrows.Table, uuid gtid.UUID) []bookmark {
	if len(status) != 1 || len(status[0].Rows) != 1 || uuid.IsZero() {
		return marks
	}
	row := status[0].Row(0)
	offset, _, badOffset := row.Uint("Position")
	executed, badSet := gtid.ParseSet(row.String("Executed_Gtid_Set"))
	if badOffset != nil || badSet != nil {
		return marks
	}
	next := bookmark{topology.LogPosition{File: row.String("File"), Offset: offset}, executed.ForUUID(uuid)}
	if n := len(marks); n > 0 && marks[n-1].own.Equal(next.own) {
		marks = marks[:n-1]
	}
	return append(slices.Clone(marks[max(len(marks)+1-maxBookmarks, 0):]), next)
}

func (c *harmless) poll(ctx context.Context, e *env.Env, in Input) {
	for _, a := range c.queries.Answers() {
		if a.Err == nil {
			c.known[a.Server] = a.Value
			delete(c.queries.Next, a.Server)
		}
	}
	for i := range in.Servers {
		s := &in.Servers[i]
		errant := c.errantOf(s, in)
		if errant == "" || !e.Policy.AutoRejoin {
			delete(c.known, s.Name)
			continue
		}
		set, err := gtid.ParseSet(errant)
		if err != nil || set.Count() > maxHarmless || set.Equal(c.known[s.Name].set) || !c.queries.IsDue(s, in.Now) || s.NoSpace {
			continue
		}
		var from topology.LogPosition
		if run := c.logs.runs[s.Name]; run != nil {
			for _, mark := range run.bookmarks {
				if mark.own.Intersect(set).IsEmpty() {
					from = mark.LogPosition
				}
			}
		}
		log := &binlogPages{in.Fleet.Scans(), *s}
		c.queries.Start(ctx, s.Name, in.Now+harmlessRetry, func() (errantVerdict, error) {
			scan, err := scanFor(ctx, log, set, from)
			if err == nil && scan.undecided() && from.File != "" { // a transaction is logged a moment before it counts as executed
				scan, err = scanFor(ctx, log, set, topology.LogPosition{})
			}
			if err != nil || !scan.harmless() {
				return errantVerdict{set: set}, err
			}
			defer e.Clock.Wake()
			return errantVerdict{set, true}, requireNoPasswords(ctx, log.side, in.Primary, scan.accounts)
		})
	}
}

// errantOf returns the errant transactions of a MySQL server that this monitor may adopt. A server without a source is
// a former primary whose package was upgraded before it could rejoin.
func (c *harmless) errantOf(s *topology.Server, in Input) string {
	if s.Flavor != topology.MySQL || !in.Leads || s.Rebuilding != "" || s.Name == in.Primary {
		return ""
	}
	if len(s.Replication) > 0 {
		return c.errant.gtids[s.Name]
	}
	primary := slices.IndexFunc(in.Servers, func(p topology.Server) bool { return p.Name == in.Primary && p.Writable() })
	if primary < 0 || !s.Up() || s.Writable() || s.Witness || s.SameAs != "" {
		return ""
	}
	return topology.OwnErrant(*s, in.Servers[primary])
}

var errPasswordRemoved = errors.New("the account has a password on the primary")

// requireNoPasswords fails if one of some local accounts has a password on the primary.
func requireNoPasswords(ctx context.Context, side executor.SideReader, primary string, accounts []string) error {
	for _, account := range accounts {
		found, err := lookTable(ctx, side, primary, "SELECT 1 FROM mysql.user WHERE Host='localhost' AND User="+sqlquote.String(account)+
			" AND plugin<>'auth_socket' AND (authentication_string<>'' OR plugin NOT LIKE '%password')")
		if err != nil {
			return err
		}
		if len(found.Rows) > 0 {
			return errPasswordRemoved
		}
	}
	return nil
}

// scanFor looks for a set of transactions in the binary logs, back to a place if one is given. It reads the newest file
// first: a package upgrade leaves its statement in a small file that follows a large one.
func scanFor(ctx context.Context, log *binlogPages, set gtid.Set, from topology.LogPosition) (eventScan, error) {
	scan, pages := eventScan{left: set}, maxPages
	if len(log.server.Replication) == 0 {
		pages = maxDetachedPages
	}
	files, err := log.starts(ctx)
	if first := slices.IndexFunc(files, func(p topology.LogPosition) bool { return p.File == from.File }); first >= 0 {
		files = files[first:]
		files[0] = from
	}
	for _, at := range slices.Backward(files[max(len(files)-maxFilesBack, 0):]) {
		scan.begun = gtid.Set{}
		for ; pages > 0 && scan.undecided(); pages-- {
			page, err := log.events(ctx, at, eventsPerPage)
			if err != nil {
				return scan, err
			}
			if at.Offset = scan.read(&page); len(page.Rows) < eventsPerPage {
				break
			}
		}
	}
	return scan, err
}

// eventScan looks for a set of transactions in consecutive pages of SHOW BINLOG EVENTS.
type eventScan struct {
	// left have not been found yet. begun is the one whose GTID was the last event, if it is one of them.
	left, begun gtid.Set
	// changed is true once one of them may have changed data.
	changed bool
	// accounts are those that judgeStatement has returned.
	accounts []string
}

func (x *eventScan) harmless() bool  { return !x.changed && x.left.IsEmpty() }
func (x *eventScan) undecided() bool { return !x.changed && !x.left.IsEmpty() }

// read takes in a page, and returns the offset of the next one. A statement that directly follows its GTID, without
// BEGIN, is the whole transaction.
func (x *eventScan) read(page *sqlrows.Table) (next uint64) {
	for k := range page.Rows {
		row := page.Row(k)
		kind, info := row.String("Event_type"), row.String("Info")
		next, _, _ = row.Uint("End_log_pos") // the server refuses a wrong offset
		if !x.begun.IsEmpty() {
			account, harmless := judgeStatement(info)
			if account != "" {
				x.accounts = append(x.accounts, account)
			}
			x.changed = x.changed || kind != "Query" || !harmless
			x.left, x.begun = x.left.Subtract(x.begun), gtid.Set{}
		}
		if kind == "Gtid" || kind == "Gtid_tagged" {
			_, text, _ := strings.Cut(info, "'")
			id, _ := gtid.ParseSet(strings.TrimSuffix(text, "'")) // a GTID that cannot be read is never found
			x.begun = id.Intersect(x.left)
		}
	}
	return next
}

func (*harmless) report(*env.Env, *snapshot.Snapshot, *Report) {}

// HarmlessErrant returns the errant transactions of the replicas whose errant transactions all changed no data.
func (c *Checks) HarmlessErrant() (all gtid.Set) {
	for _, v := range c.harmless.known {
		if v.harmless {
			all = all.Union(v.set)
		}
	}
	return all
}

func (c *harmless) forget(server string) {
	c.queries.Outdate(server)
	delete(c.known, server)
}
