package publish

import (
	"context"
	"encoding/csv"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jmoiron/sqlx"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// drainer is a Proxy that can stop sending new work to the primary, and leave it the work that is under way. The next
// Lead ends that.
type drainer interface {
	// drain is repeated until it reports that the switchover need not wait any longer. waited is the time since the first call.
	drain(ctx context.Context, waited time.Duration) (done bool, err error)
}

// releaser is a Proxy that holds new work while it leads nowhere, so that a drain spares its clients every error.
type releaser interface {
	// release is drain for all servers, with the patience that is possible when no switchover waits.
	release(ctx context.Context, waited time.Duration) (done bool, err error)
}

// attacher is a Source whose switchovers can wait for a proxy.
type attacher interface {
	Attach(traffic func() view.Traffic) (detach func())
}

// sessionDrainTime is the wait for sessions that may never end, such as those of a pool. It is short because HAProxy
// refuses new clients meanwhile, and ProxySQL holds them.
const sessionDrainTime = 250 * time.Millisecond

const (
	// leaveTime is how long work may continue on a reader that planned work removes, and when the daemon starts or stops.
	leaveTime   = 3 * time.Second
	releasePoll = 50 * time.Millisecond
)

// drain follows the hold of a switchover, and reports whether there is one. A proxy that fails delays nothing.
func (d *driver) drain(ctx context.Context, v view.View) bool {
	p, drains := d.p.(drainer)
	if !drains || v.Primary == nil || !v.Drain.Holds(v.Primary.Name) || d.wanted != v.Primary.Address {
		d.drainBegan = time.Time{}
		d.drained.Store(nil)
		return false
	}
	if d.drainBegan.IsZero() {
		d.drainBegan, d.at = time.Now(), time.Time{} // whatever comes next, the state must be set again
	}
	if d.drained.Load() == nil && d.step(ctx, v, p.drain, d.drainBegan) {
		d.drained.Store(&v.Primary.Name)
	}
	return true
}

// release drains all servers before the start or the end of the daemon takes them offline. It returns as soon as
// the monitor changes its mind about the primary. At the start, that is when the monitor first offers one.
//
// A stopped daemon cannot leave the primary OFFLINE_SOFT: a session that ProxySQL does not multiplex would keep writing to
// that server after a failover.
func (d *driver) release(ctx context.Context, src Source) {
	p, releases := d.p.(releaser)
	if !releases {
		return
	}
	d.at = time.Time{}
	for began := time.Now(); ; time.Sleep(releasePoll) {
		if v := src.View(); primaryAddress(v) != d.wanted || d.step(ctx, v, p.release, began) {
			return
		}
	}
}

type drainAttempt func(ctx context.Context, waited time.Duration) (done bool, err error)

// step makes one attempt of a drain, and reports whether the drain is over.
func (d *driver) step(ctx context.Context, v view.View, attempt drainAttempt, began time.Time) bool {
	ctx, cancel := context.WithTimeout(ctx, proxyTime)
	defer cancel()
	done, err := attempt(ctx, time.Since(began))
	if err != nil {
		d.log.Warn().Str("event", d.p.Name()+"_failed").Str("cluster", v.Cluster).AnErr("error", redact.Error(err)).
			Msg("cannot drain the proxy")
	}
	return done || err != nil
}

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
// Every drain uses these words, because older releases know no others.
const drainMark = " [lockstep switchover]"

func (p ProxySQL) drain(ctx context.Context, waited time.Duration) (done bool, err error) {
	return p.empty(ctx, []int{p.Writer}, waited >= sessionDrainTime, waited >= view.DrainTime)
}

// release gives every session a second, after which ProxySQL has counted its transactions anew.
func (p ProxySQL) release(ctx context.Context, waited time.Duration) (done bool, err error) {
	groups := []int{p.Writer}
	if p.Reader != nil {
		groups = append(groups, *p.Reader)
	}
	return p.empty(ctx, groups, waited >= view.DrainTime, waited >= leaveTime)
}

// empty sets the online servers of hostgroups OFFLINE_SOFT: ProxySQL then holds new statements, and lets transactions finish.
// It waits for all sessions, then only for those that work, and once it is overdue for none.
func (p ProxySQL) empty(ctx context.Context, groups []int, onlyWork, overdue bool) (done bool, err error) {
	db, err := p.open()
	if err != nil {
		return true, err
	}
	defer func() { _ = db.Close() }()
	if err := checkNotSynchronized(ctx, db); err != nil {
		return true, err
	}
	var ids []string
	for _, id := range groups {
		if err := soften(ctx, db, id); err != nil {
			return true, err
		}
		ids = append(ids, strconv.Itoa(id))
	}
	inGroups := "hostgroup IN (" + strings.Join(ids, ",") + ")"
	var used int
	err = db.GetContext(ctx, &used, "SELECT COALESCE(SUM(ConnUsed),0) FROM stats_mysql_connection_pool WHERE "+inGroups)
	if err != nil || used == 0 || !onlyWork {
		return used == 0, err
	}
	if working, err := works(ctx, db, inGroups); err != nil || (working && !overdue) {
		return false, err
	}
	return true, fmt.Errorf("ProxySQL keeps %d sessions on the servers, and their next statement can fail. Unless they are in long "+
		"transactions, it does not multiplex them, by default after each INSERT with AUTO_INCREMENT: "+
		"see mysql-auto_increment_delay_multiplex", used)
}

func soften(ctx context.Context, db *sqlx.DB, id int) error {
	if err := checkNotManaged(ctx, db, id); err != nil {
		return err
	}
	if now, err := readHostgroup(ctx, db, id); err != nil || !now.has(online) {
		return err
	}
	return execAll(ctx, db, fmt.Sprintf("UPDATE mysql_servers SET status='%s', comment=comment||%s WHERE hostgroup_id=%d AND status='%s'",
		offlineSoft, sqlquote.SQLite(drainMark), id, online), loadServers)
}

// works reports whether waiting can still help. ConnUsed also counts sessions that keep their connection between
// transactions, which OFFLINE_SOFT never takes from them. ProxySQL counts the transactions only once a second.
func works(ctx context.Context, db *sqlx.DB, inGroups string) (bool, error) {
	var n int
	err := db.GetContext(ctx, &n, "SELECT Variable_Value FROM stats_mysql_global WHERE Variable_Name='Active_Transactions'")
	if err != nil || n > 0 {
		return n > 0, err
	}
	err = db.GetContext(ctx, &n, fmt.Sprintf("SELECT COUNT(*) FROM stats_mysql_processlist "+
		"WHERE %s AND command IN ('Query','Execute') AND time_ms>=%d", inGroups, sessionDrainTime.Milliseconds()))
	return n > 0, err
}
