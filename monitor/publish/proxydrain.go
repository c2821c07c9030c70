package publish

import (
	"context"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jmoiron/sqlx"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/monitor"
)

// drainer is a Proxy that can stop sending new work to the primary, and leave it the work that is under way. The next
// Lead ends that.
type drainer interface {
	// drain is repeated until it reports that the switchover need not wait any longer. waited is the time since the first call.
	drain(ctx context.Context, waited time.Duration) (done bool, err error)
}

// attacher is a Source whose switchovers can wait for a proxy.
type attacher interface {
	Attach(traffic func() monitor.Traffic) (detach func())
}

// sessionDrainTime is the wait for sessions that may never end, such as those of a pool. It is short because HAProxy
// refuses new clients meanwhile, and ProxySQL holds them.
const sessionDrainTime = 250 * time.Millisecond

func (h *HAProxy) drain(ctx context.Context, waited time.Duration) (done bool, err error) {
	cli := haproxyCLI{socket: h.Socket}
	now, err := h.state(ctx, cli)
	if err != nil || now.maint {
		return true, err
	}
	if !now.draining {
		if _, err := cli.ask(ctx, "set server "+h.Server+" state drain"); err != nil {
			return true, err
		}
	}
	backend, server, _ := strings.Cut(h.Server, "/")
	text, err := cli.ask(ctx, "show stat "+backend+" 4 -1")
	return waited >= sessionDrainTime || !hasSessions(text, server), err
}

// hasSessions reads the answer to "show stat". Its second column is the server, and its fifth the current sessions.
func hasSessions(stat, server string) bool {
	rows, _ := csv.NewReader(strings.NewReader(stat)).ReadAll()
	return slices.ContainsFunc(rows, func(row []string) bool { return len(row) > 4 && row[1] == server && row[4] != "0" })
}

// drainMark in a server's comment tells Lockstep's OFFLINE_SOFT from an operator's, also after a restart of the daemon.
const drainMark = " [lockstep switchover]"

// drain sets the writer OFFLINE_SOFT: ProxySQL then holds new statements, and lets transactions finish.
func (p ProxySQL) drain(ctx context.Context, waited time.Duration) (done bool, err error) {
	db, err := p.open()
	if err != nil {
		return true, err
	}
	defer func() { _ = db.Close() }()
	if err := checkNotSynchronized(ctx, db); err != nil {
		return true, err
	}
	if err := checkNotManaged(ctx, db, p.Writer); err != nil {
		return true, err
	}
	now, err := readHostgroup(ctx, db, p.Writer)
	if err != nil {
		return true, err
	}
	if now.has(online) {
		soften := fmt.Sprintf("UPDATE mysql_servers SET status='%s', comment=comment||%s WHERE hostgroup_id=%d AND status='%s'",
			offlineSoft, sqlquote.SQLite(drainMark), p.Writer, online)
		if err := execAll(ctx, db, soften, loadServers); err != nil {
			return true, err
		}
	}
	var used int
	err = db.GetContext(ctx, &used, fmt.Sprintf("SELECT COALESCE(SUM(ConnUsed),0) FROM stats_mysql_connection_pool WHERE hostgroup=%d", p.Writer))
	if err != nil || used == 0 || waited < sessionDrainTime {
		return used == 0, err
	}
	if works, err := p.works(ctx, db); err != nil || (works && waited < monitor.DrainTime) {
		return false, err
	}
	return true, fmt.Errorf("ProxySQL keeps %d sessions on the primary, and their next write can fail. Unless they are in long transactions, "+
		"it does not multiplex them, by default after each INSERT with AUTO_INCREMENT: see mysql-auto_increment_delay_multiplex", used)
}

// works reports whether waiting can still help. ConnUsed also counts sessions that keep their connection between
// transactions, which OFFLINE_SOFT never takes from them. ProxySQL counts the transactions only once a second.
func (p ProxySQL) works(ctx context.Context, db *sqlx.DB) (bool, error) {
	var n int
	err := db.GetContext(ctx, &n, "SELECT Variable_Value FROM stats_mysql_global WHERE Variable_Name='Active_Transactions'")
	if err != nil || n > 0 {
		return n > 0, err
	}
	err = db.GetContext(ctx, &n, fmt.Sprintf("SELECT COUNT(*) FROM stats_mysql_processlist "+
		"WHERE hostgroup=%d AND command IN ('Query','Execute') AND time_ms>=%d", p.Writer, sessionDrainTime.Milliseconds()))
	return n > 0, err
}
