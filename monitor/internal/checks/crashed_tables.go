package checks

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	tableName        = "CONCAT(TABLE_SCHEMA,'.',TABLE_NAME) AS name"
	nonTransactional = "SELECT " + tableName + " FROM information_schema.TABLES WHERE " + serversql.NonTransactional
	// inUse is how long before a failover a table must have been written to. The failover may have been delayed.
	inUse = 24 * time.Hour
	// namedTables is how many tables a finding names.
	namedTables = 5
	// crashedTablesRetry is the pause after a failed query.
	crashedTablesRetry = 10 * time.Second
)

// crashedTables examines a former primary that has restarted. A write to a non-transactional table reaches the table
// before the binary log, so a crash can leave a row that no other server has, with equal GTIDs. A shutdown lets
// every statement log its rows.
type crashedTables struct {
	queries *queries[tableSearch]
	// examined are the servers whose present run has been dealt with. waiting are the servers that have yet to answer,
	// with the time of the failover that replaced each.
	examined map[string]bool
	waiting  map[string]time.Duration
	// found are the answers of this tick.
	found map[string]tableSearch
}

// tableSearch names the tables that may differ. If it has none, partial says that the account may not see them.
type tableSearch struct {
	names   []string
	partial bool
}

func newCrashedTables() *crashedTables {
	return &crashedTables{newQueries[tableSearch](), map[string]bool{}, map[string]time.Duration{}, map[string]tableSearch{}}
}

func (c *crashedTables) poll(ctx context.Context, e *env.Env, in Input) {
	clear(c.found)
	for _, a := range c.queries.Answers() {
		if _, wanted := c.waiting[a.Server]; wanted && a.Err == nil {
			c.found[a.Server] = a.Value
			delete(c.waiting, a.Server)
		}
	}
	for i := range in.Servers {
		s := &in.Servers[i]
		if in.Leads && in.Crashed != nil && s.Up() && !c.examined[s.Name] {
			if at, crashed := in.Crashed(s); crashed {
				c.examined[s.Name], c.waiting[s.Name] = true, at
				delete(c.queries.Next, s.Name)
			}
		}
		if _, wanted := c.waiting[s.Name]; wanted && s.Up() && s.Rebuilding != "" {
			if _, crashed := in.Crashed(s); !crashed { // its data is being replaced
				delete(c.waiting, s.Name)
			}
		}
		if at, wanted := c.waiting[s.Name]; wanted && c.queries.IsDue(s, in.Now) {
			c.search(ctx, e, in, *s, in.Now-at+inUse)
		}
	}
}

func (c *crashedTables) search(ctx context.Context, e *env.Env, in Input, s topology.Server, within time.Duration) {
	var successor topology.Server
	if i := snapshot.Index(in.Servers, in.Recorded); i >= 0 {
		successor = in.Servers[i]
	}
	c.queries.Start(ctx, s.Name, in.Now+crashedTablesRetry, func() (tableSearch, error) {
		defer e.Clock.Wake() // its rejoin waits
		return searchTables(ctx, in.Fleet.Scans(), &s, &successor, within)
	})
}

func (c *crashedTables) searchAgain(server string) {
	c.queries.Outdate(server)
	delete(c.examined, server)
}

var errSuccessorUnseen = errors.New("the primary has not answered this monitor yet")

// searchTables looks for tables that may differ from those of the successor, and were written to within a time.
func searchTables(ctx context.Context, side executor.SideReader, s, successor *topology.Server, within time.Duration) (tableSearch, error) {
	grants, err := side.Look(ctx, s.Name, accounts.ShowGrants)
	if err != nil {
		return tableSearch{}, err
	}
	complete := len(grants) > 0 && accounts.SeesAllTables(grants[0].Rows)
	names, err := mayDiffer(ctx, side, s, successor, within)
	return tableSearch{names: names, partial: len(names) == 0 && !complete}, err
}

// mayDiffer names some of those tables.
func mayDiffer(ctx context.Context, side executor.SideReader, s, successor *topology.Server, within time.Duration) ([]string, error) {
	written, err := writtenWithin(ctx, side, s, within)
	if err != nil || len(written) == 0 {
		return nil, err
	}
	if !evidence.BootOf(successor).Known() {
		return nil, errSuccessorUnseen
	}
	if clean, err := stoppedCleanly(ctx, side, s, successor); !clean {
		return written, err
	}
	return emptiedByShutdown(ctx, side, s, successor, within)
}

// writtenWithin names some of the non-transactional tables that may have been written to within a time.
func writtenWithin(ctx context.Context, side executor.SideReader, s *topology.Server, within time.Duration) ([]string, error) {
	// UPDATE_TIME makes the server open every table, so it is read only where there is such a table.
	tables, err := side.Look(ctx, s.Name, nonTransactional+" LIMIT 1")
	if err != nil || len(namesIn(tables)) == 0 {
		return nil, err
	}
	query := fmt.Sprintf("%s AND %s ORDER BY name LIMIT %d", nonTransactional, updatedWithin(within), namedTables+1)
	tables, err = side.Look(ctx, s.Name, uncached(s, query))
	return namesIn(tables), err
}

func updatedWithin(d time.Duration) string {
	return fmt.Sprintf("(UPDATE_TIME IS NULL OR UPDATE_TIME>NOW()-INTERVAL %d SECOND)", d/time.Second)
}

// uncached makes a query of information_schema.TABLES read the current statistics.
func uncached(s *topology.Server, query string) string {
	if s.Flavor == topology.MySQL {
		return "SET SESSION information_schema_stats_expiry=0;" + query
	}
	return query
}

func namesIn(tables []sqlrows.Table) (names []string) {
	for _, t := range tables {
		for k := range t.Rows {
			names = append(names, t.Row(k).String("name"))
		}
	}
	return names
}

// fault describes a server that has yet to answer.
func (c *crashedTables) fault(server string) topology.Fault {
	f := topology.Fault{Code: codeNotChecked, Remedy: "wait: with many tables, that can take minutes",
		Text: server + " is neither rejoined nor promoted until its tables have been searched for rows that are not in its binary log"}
	if err := c.queries.Health[server].Err; err != nil {
		f.Text += "; the last search failed: " + err.Error()
		f.Remedy = "the monitor will retry; it must read the binary log of " + server +
			", and information_schema.TABLES there and on the primary"
	}
	return f
}

// report leaves out a search that has only just begun.
func (c *crashedTables) report(_ *env.Env, s *snapshot.Snapshot, r *Report) {
	for i := range s.Servers {
		sv := &s.Servers[i]
		slow := s.Now >= c.queries.Next[sv.Name]-crashedTablesRetry+s.Timing.Timeout
		if sv.Unexamined && sv.Up() && (slow || c.queries.Health[sv.Name].Err != nil) {
			f := c.fault(sv.Name)
			r.fault(f.Code, sv.Name, f.Text, f.Remedy)
		}
	}
}

// TablesUnseen reports whether the search of a server has just ended without a result, for lack of a privilege.
func (c *Checks) TablesUnseen(server string) bool { return c.crashedTables.found[server].partial }

// UnloggedRows describes the rows that a server has just been found to hold outside its binary log; "" for none.
func (c *Checks) UnloggedRows(server string) (rows string, cause evidence.UnloggedCause) {
	if run := c.closedBinlogs.runs[server]; run != nil && run.closed && run.writableAt > run.openAt {
		return "the rows that " + server + " committed while its binary log was closed", evidence.ClosedBinlog
	}
	names := c.crashedTables.found[server].names
	if len(names) == 0 {
		return "", ""
	}
	list := strings.Join(names[:min(len(names), namedTables)], ", ")
	if len(names) > namedTables {
		list += " and others"
	}
	rows = "the rows that " + server + " may have been writing to the non-transactional tables " + list + " when it stopped"
	return rows, evidence.InterruptedWrite
}
