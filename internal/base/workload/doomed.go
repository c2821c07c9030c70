package workload

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	rowLockWaiters = "SELECT trx_mysql_thread_id AS ID FROM information_schema.INNODB_TRX WHERE trx_state='LOCK WAIT'"
	tablesInUse    = "SHOW OPEN TABLES WHERE In_use>0"
	// mostTables bounds the tables whose engines are looked up.
	mostTables = 500
)

var (
	awaitsLock = regexp.MustCompile(`^Waiting for .*(lock|flush)$`)
	ending     = regexp.MustCompile(`(?i)commit|semi-sync|query end|binlog`)
	commitVerb = regexp.MustCompile(`(?i)^(COMMIT|XA|BEGIN$|START\s+TRANSACTION)\b`)

	errStalled = errors.New("commits wait for a semi-sync acknowledgement, and a KILL could confirm them on this server only")
	// A killed statement that has changed a non-transactional table is logged with its error, on which every replica stops.
	// A temporary MEMORY table is enough, and no other session can see that.
	errLogsStatements = errors.New("binlog_format is not ROW, so a killed statement could stop all replicas")
	errTablesUnseen   = errors.New("the monitor's account needs SELECT ON *.* to see whether a KILL could damage a non-transactional table")
)

// Doomed selects the connections that a switchover may kill, because their server is about to stop.
type Doomed struct {
	// Age is how long a statement must have run.
	Age time.Duration
	// Unknown widens the search beyond evident writes, for an obstacle that has not been identified. Any statement can call a
	// function that writes, and an idle connection can hold LOCK TABLES.
	Unknown bool
	// Except are the accounts of other monitors.
	Except []string
}

// Find lists those connections of a server, which ask queries. The error says why none may be killed now.
func (d Doomed) Find(s *topology.Server, ask func(sql string) Reply) ([]Client, error) {
	killable := dialect.Of(*s).ClientSessions(d.Except)
	list := fmt.Sprintf("%s;%s AND TIME>=%.0f", RunningStatement(s.Flavor), killable, (Long + rounding(s.Flavor)).Seconds())
	if found, err := d.choose(s.Flavor, ask(list), nil); len(found) == 0 {
		return nil, err
	}
	if s.BinlogFormat != "ROW" {
		return nil, errLogsStatements
	}
	if err := onlyTransactional(ask); err != nil {
		return nil, err
	}
	waiters := Clients(ask(rowLockWaiters).Tables)
	return d.choose(s.Flavor, ask(list), waiters) // asked last, so that a statement has little time to reach its commit
}

// rounding is by how much a server can overstate an age. MySQL subtracts whole seconds, so a new statement can look a second old.
func rounding(f topology.Flavor) time.Duration {
	if f == topology.MySQL {
		return time.Second
	}
	return 0
}

// choose takes the statements that are at work. Those that wait for a lock may be short ones behind them, so their turn comes only
// when the others have gone. The youngest come first: killing an older one could let them commit just as their own KILL arrives.
func (d Doomed) choose(f topology.Flavor, lists Reply, rowWaiters []Client) ([]Client, error) {
	if len(lists.Tables) < 2 {
		return nil, lists.Err
	}
	running, killable, phases := Clients(lists.Tables[:1]), Clients(lists.Tables[1:]), phasesIn(&lists.Tables[0])
	if commit, _ := Longest(running, Unconfirmed); commit.Running >= Long+rounding(f) {
		return nil, errStalled
	}
	var working, waiting []Client
	blocked := idsOf(rowWaiters)
	for _, c := range running {
		switch {
		case c.Running < d.Age+rounding(f), !d.Unknown && !slices.Contains(writes, c.Kind):
		case blocked[c.ID] || phases[c.ID].awaitsLock:
			waiting = append(waiting, c)
		default:
			working = append(working, c)
		}
	}
	chosen, mayKill := working, idsOf(killable)
	if len(working) == 0 {
		chosen = waiting
	}
	slices.SortStableFunc(chosen, func(a, b Client) int { return cmp.Compare(a.Running, b.Running) })
	if _, explained := Longest(working, writes...); d.Unknown && !explained {
		busy := idsOf(running)
		chosen = append(chosen, slices.DeleteFunc(killable, func(c Client) bool { return busy[c.ID] })...)
	}
	return slices.DeleteFunc(chosen, func(c Client) bool { return !mayKill[c.ID] || phases[c.ID].commits }), nil
}

func idsOf(clients []Client) map[uint64]bool {
	ids := make(map[uint64]bool, len(clients))
	for _, c := range clients {
		ids[c.ID] = true
	}
	return ids
}

// phase is how far a statement has got.
type phase struct{ awaitsLock, commits bool }

func phasesIn(t *sqlrows.Table) map[uint64]phase {
	phases := make(map[uint64]phase, len(t.Rows))
	for i := range t.Rows {
		id, _, _ := t.Row(i).Uint("ID")
		state, statement := t.Row(i).String("STATE"), fromVerb(t.Row(i).String("head"))
		phases[id] = phase{awaitsLock.MatchString(state), ending.MatchString(state) || commitVerb.MatchString(statement)}
	}
	return phases
}

// onlyTransactional fails if a non-transactional table is in use; the server does not say by whom. A KILL can leave such a table
// damaged, or different from the binary log. So can the shutdown, but the monitors examine the tables after a failover.
func onlyTransactional(ask func(sql string) Reply) error {
	if grants := ask(accounts.ShowGrants); len(grants.Tables) == 0 || !accounts.SeesOpenTables(grants.Tables[0].Rows) {
		return cmp.Or(grants.Err, errTablesUnseen)
	}
	open := ask(tablesInUse)
	var lookups []string // with both names given, the server opens no other table
	for _, t := range open.Tables {
		for i := range t.Rows {
			lookups = append(lookups, "SELECT CONCAT(TABLE_SCHEMA,'.',TABLE_NAME) AS name FROM information_schema.TABLES WHERE "+
				serversql.NonTransactional+" AND TABLE_SCHEMA="+sqlquote.String(t.Row(i).String("Database"))+
				" AND TABLE_NAME="+sqlquote.String(t.Row(i).String("Table")))
		}
	}
	switch {
	case open.Err != nil || len(lookups) == 0:
		return open.Err
	case len(lookups) > mostTables:
		return fmt.Errorf("%d tables are in use, too many to check for non-transactional ones", len(lookups))
	}
	engines := ask(strings.Join(lookups, ";"))
	for _, t := range engines.Tables {
		if len(t.Rows) > 0 {
			return fmt.Errorf("the non-transactional table %s is in use, and a KILL could damage it", t.Row(0).String("name"))
		}
	}
	return engines.Err
}
