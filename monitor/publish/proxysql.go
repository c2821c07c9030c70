package publish

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jmoiron/sqlx"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/internal/util/syntax"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// ProxySQL is a hostgroup of a running ProxySQL that is to hold the primary of a
// cluster and nothing else.
type ProxySQL struct {
	// Address is the admin interface: host:port or unix:/path.
	Address string
	// User and Password are those of admin-admin_credentials; User is not "admin" where
	// ProxySQL runs on another host, as it admits that one from its own only.
	User, Password string
	// Writer is the number of the hostgroup.
	Writer int
	// Reader is the hostgroup in which Drive keeps the readable replicas; nil for none.
	Reader *int
}

// Name implements Proxy.
func (ProxySQL) Name() string { return "proxysql" }

// Place implements Proxy.
func (p ProxySQL) Place() (address, what string) {
	return p.Address, "hostgroup " + strconv.Itoa(p.Writer)
}

// backend is a server of a hostgroup.
type backend struct {
	Host string
	Port int
}

// Lead implements Proxy. Servers of the hostgroup that are not the primary become
// OFFLINE_HARD, so that what else is set for them stays; one that was not there is
// added. All of that takes effect at once. Nothing is saved to ProxySQL's disk.
func (p ProxySQL) Lead(ctx context.Context, address string) (changed bool, err error) {
	return p.route(ctx, address, nil)
}

// readers implements readProxy.
func (p ProxySQL) readers(v view.View) hostgroup {
	if p.Reader == nil {
		return nil
	}
	return readersOf(v)
}

// route implements readProxy.
func (p ProxySQL) route(ctx context.Context, primary string, readers hostgroup) (changed bool, err error) {
	writers := hostgroup{}
	if primary != "" {
		b, err := backendOf(primary)
		if err != nil {
			// It must not go on leading elsewhere.
			_, shut := p.route(ctx, "", readers)
			return false, errors.Join(err, shut)
		}
		writers[b] = online
	}
	db, err := p.open()
	if err != nil {
		return false, err
	}
	defer func() { _ = db.Close() }()
	if err := checkNotSynchronized(ctx, db); err != nil {
		return false, err
	}
	// Writers first: a problem with the readers must not delay a failover.
	if changed, err = syncHostgroup(ctx, db, p.Writer, writers, sameServers); err != nil || readers == nil {
		return changed, err
	}
	readersChanged, err := syncHostgroup(ctx, db, *p.Reader, readers, maps.Equal)
	return changed || readersChanged, err
}

// checkNotSynchronized refuses a member of a ProxySQL Cluster that copies mysql_servers. It would spread one site's
// view to all sites, drop the OFFLINE_HARD rows with their settings, and save an ONLINE row to disk.
func checkNotSynchronized(ctx context.Context, db *sqlx.DB) error {
	const variable = "admin-cluster_mysql_servers_diffs_before_sync"
	if synchronized, err := synchronizes(ctx, db, variable); err != nil || !synchronized {
		return err
	}
	return errors.New("ProxySQL Cluster copies mysql_servers between its members, so the hostgroups do not follow the primary; " +
		"on every member: SET " + variable + "=0; LOAD ADMIN VARIABLES TO RUNTIME; SAVE ADMIN VARIABLES TO DISK")
}

// synchronizes reports whether a ProxySQL Cluster copies the part of the configuration that a diffs_before_sync variable governs.
func synchronizes(ctx context.Context, db *sqlx.DB, variable string) (bool, error) {
	var peers, on int
	if err := db.GetContext(ctx, &peers, "SELECT COUNT(*) FROM runtime_proxysql_servers"); err != nil || peers == 0 {
		return false, err
	}
	err := db.GetContext(ctx, &on,
		"SELECT COUNT(*) FROM runtime_global_variables WHERE variable_value<>'0' AND variable_name="+sqlquote.SQLite(variable))
	return on > 0, err
}

// checkNotManaged refuses a hostgroup whose servers ProxySQL chooses.
func checkNotManaged(ctx context.Context, db *sqlx.DB, id int) error {
	var managed int
	rule := fmt.Sprintf("mysql_replication_hostgroups WHERE %d IN (writer_hostgroup, reader_hostgroup)", id)
	if err := db.GetContext(ctx, &managed, "SELECT COUNT(*) FROM runtime_"+rule); err != nil || managed == 0 {
		return err
	}
	return fmt.Errorf("ProxySQL itself moves servers into and out of hostgroup %d, by read_only: "+
		"DELETE FROM %s, and LOAD MYSQL SERVERS TO RUNTIME", id, rule)
}

const loadServers = "LOAD MYSQL SERVERS TO RUNTIME"

func execAll(ctx context.Context, db *sqlx.DB, statements ...string) error {
	for _, s := range statements {
		if _, err := db.ExecContext(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	return nil
}

// syncHostgroup makes a hostgroup match want, and verifies the result.
func syncHostgroup(ctx context.Context, db *sqlx.DB, id int, want hostgroup, same func(a, b hostgroup) bool) (changed bool, err error) {
	if err := checkNotManaged(ctx, db, id); err != nil {
		return false, err
	}
	if now, err := readHostgroup(ctx, db, id); err != nil || same(now, want) {
		return false, err
	}
	if err := execAll(ctx, db, hostgroupStatements(id, want)...); err != nil {
		return false, err
	}
	now, err := readHostgroup(ctx, db, id)
	if err == nil && !same(now, want) {
		err = fmt.Errorf("ProxySQL did not apply the change: hostgroup %d has %v", id, now)
	}
	return err == nil, err
}

// hostgroupStatements sets all statuses in one statement, because the monitor of another cluster can load the
// table at any moment.
func hostgroupStatements(id int, want hostgroup) []string {
	update := "UPDATE mysql_servers SET comment=REPLACE(comment," + sqlquote.SQLite(drainMark) + ",''), status="
	if len(want) == 0 {
		return []string{fmt.Sprintf("%s'OFFLINE_HARD' WHERE hostgroup_id=%d", update, id), loadServers}
	}
	var cases, rows []string
	for b, status := range want {
		cases = append(cases, fmt.Sprintf("WHEN hostname=%s AND port=%d THEN '%s'", sqlquote.SQLite(b.Host), b.Port, status))
		rows = append(rows, fmt.Sprintf("(%d, %s, %d, '%s', 'added by lockstep')", id, sqlquote.SQLite(b.Host), b.Port, status))
	}
	// The same failure must give the same text, so that it is logged once.
	slices.Sort(cases)
	slices.Sort(rows)
	return []string{
		fmt.Sprintf("%sCASE %s ELSE 'OFFLINE_HARD' END WHERE hostgroup_id=%d", update, strings.Join(cases, " "), id),
		"INSERT OR IGNORE INTO mysql_servers (hostgroup_id, hostname, port, status, comment) VALUES " + strings.Join(rows, ", "),
		loadServers,
	}
}

// readHostgroup counts a shunned server as ONLINE: ProxySQL brings it back by itself.
func readHostgroup(ctx context.Context, db *sqlx.DB, id int) (hostgroup, error) {
	var rows []struct {
		Hostname, Status, Comment string
		Port                      int
	}
	err := db.SelectContext(ctx, &rows,
		fmt.Sprintf("SELECT hostname, port, status, comment FROM runtime_mysql_servers WHERE hostgroup_id=%d AND status<>'OFFLINE_HARD'", id))
	out := hostgroup{}
	for _, r := range rows {
		if r.Status != offlineSoft {
			r.Status = online
		} else if strings.Contains(r.Comment, drainMark) {
			r.Status = drained
		}
		out[backend{r.Hostname, r.Port}] = r.Status
	}
	return out, err
}

func (p ProxySQL) open() (*sqlx.DB, error) {
	redact.Register(p.Password)
	c := mysql.NewConfig()
	c.User, c.Passwd, c.Net, c.Addr = p.User, p.Password, "tcp", p.Address
	if path, ok := strings.CutPrefix(p.Address, "unix:"); ok {
		c.Net, c.Addr = "unix", path
	}
	c.Timeout, c.ReadTimeout, c.WriteTimeout = proxyTime, proxyTime, proxyTime
	connector, err := dialer.NewConnector(c)
	if err != nil {
		return nil, err
	}
	db := sqlx.NewDb(sql.OpenDB(connector), "mysql")
	db.SetMaxOpenConns(1)
	return db, nil
}

func backendOf(address string) (backend, error) {
	host, port, err := syntax.HostPort(address)
	if err != nil {
		return backend{}, fmt.Errorf("the primary has no address that ProxySQL could use: %s", address)
	}
	return backend{host, int(port)}, nil
}
