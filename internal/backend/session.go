package backend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
	"unique"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	mysqldialect "github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// session is the dedicated connection to one server. It is never pooled and
// never reconnects: when it is broken a new one starts from nothing.
type session struct {
	client  *client
	net     *lockConn
	id      uint64
	peerIP  string
	flavor  topology.Flavor
	version topology.Version
	dialect dialect.Dialect
	// heartbeats is true where the probe asks a MySQL server for them too; extra is
	// true where it also asks whether there is a semi-sync plugin by now.
	heartbeats, extra bool
	// status is statusSQL from the first probe on. The sessions of like servers share the text.
	status unique.Handle[string]
	// uptime is that of the server when the session began, in whole seconds; it is
	// known if aged is true.
	uptime time.Duration
	aged   bool
	// boot is the time of day at which the server was started, as its clock said then: it
	// stays the same when that clock is set. It is known to a second if bootExact is true.
	boot      int64
	bootExact bool
	// openedAt is the instant at which the session had been opened.
	openedAt time.Duration
	// startedAt is the instant that follows from it.
	startedAt time.Duration
	// seesProcesses is true where the account may see whose connections there are.
	seesProcesses bool
	// lacks are the privileges that operations need and the account has not, and lacksToWatch those that probes need.
	lacks, lacksToWatch []dialect.Grant
	// fellBack is true if only the former password has let it in.
	fellBack bool
	// account is the one that is logged in, as SQL writes it.
	account string
	// fenceErr is why the server refused the fence that the session began with.
	fenceErr error
	// foundWritable is true if the server was writable before that fence.
	foundWritable bool
	// stamp precedes the guard of an Execute if the last Verify has reused an earlier check.
	stamp string
	// space is what the last probe has found.
	space diskSpace
	// wsrepProvider is read only on MySQL, because wsrep_on says enough on MariaDB.
	wsrepProvider string
	// role is what mariadb.RoleStatement showed.
	role string
	// binlogInInnoDB is true for binlog_storage_engine=innodb.
	binlogInInnoDB bool
	stop           func()
}

var _ locks.Querier = (*session)(nil)

// leftError is the error of a session that was given up after what it sent first: the
// server may still be at that, and the session hold the lock that it took.
type leftError struct {
	id  uint32 // as the server greeted it
	err error
}

func (e *leftError) Error() string { return e.err.Error() }
func (e *leftError) Unwrap() error { return e.err }

// openSession connects, sets the session's wait_timeout at once and makes sure
// that it talks to the server itself. ctx bounds all of it. What is in first is
// sent before all else; a refusal is kept in fenceErr, and the session goes on. Where the server does
// not answer that in time the error is a *leftError.
func openSession(ctx context.Context, srv Server, w time.Duration, first string) (*session, error) {
	s, err := logIn(ctx, srv)
	if err != nil {
		return nil, err
	}
	// Until it can hold a lock the connection is closed in the orderly way: a reset can be lost, and the server
	// would keep a session to which its own wait_timeout of hours applies.
	if first != "" {
		s.net.linger(0)
		tables, refusal := s.Query(ctx, first)
		if s.foundWritable, s.fenceErr = foundWritable(tables), refusal; s.fenceErr != nil && Code(s.fenceErr) == 0 {
			s.close()
			err = fmt.Errorf("fence: %w", s.fenceErr)
			if id, known := s.net.greetedAs(); known {
				err = &leftError{id, err}
			}
			return nil, err
		}
	}
	if err := s.greet(ctx, w, srv.Flavor); err != nil {
		s.close()
		return nil, err
	}
	s.net.linger(0) // else the kernel would go on sending for it
	return s, nil
}

func logInWith(ctx context.Context, srv Server, password string) (*session, error) {
	if !srv.TLSFallback {
		return logInOnce(ctx, srv, password)
	}
	return dialer.WithFallback(srv.Address, func(encrypt bool) (*session, error) {
		if !encrypt {
			srv.TLS = nil
		}
		return logInOnce(ctx, srv, password)
	})
}

func logInOnce(ctx context.Context, srv Server, password string) (*session, error) {
	s := &session{account: srv.User}
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd = srv.User, password
	cfg.Net, cfg.Addr = "tcp", srv.Address
	if path, ok := strings.CutPrefix(srv.Address, "unix:"); ok {
		cfg.Net, cfg.Addr = "unix", path
	}
	cfg.Collation = srv.collation
	cfg.MultiStatements = true
	cfg.AllowNativePasswords = true
	cfg.TLS = srv.TLS
	cfg.AllowFallbackToPlaintext = srv.TLSOptional
	cfg.Logger = &mysql.NopLogger{}
	cfg.ConnectionAttributes = "program_name:lockstep"
	cfg.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dialLock(ctx, srv, network, addr)
		if err == nil && srv.proxied {
			err = sendProxyHeader(c)
		}
		if err != nil {
			return nil, err
		}
		c.recovered, s.net, s.peerIP = srv.recovered, c, peerIP(srv, c)
		return c, nil
	}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	if s.client, err = newClient(ctx, connector); err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	return s, nil
}

func (s *session) greet(ctx context.Context, w time.Duration, want topology.Flavor) error {
	tables, err := s.Query(ctx, serversql.SkipSlowLog+";"+locks.SetWaitTimeout(w)+";SET SESSION sql_mode='';SET SESSION autocommit=1"+
		";SELECT CONNECTION_ID() AS id, VERSION() AS version, @@session.wait_timeout AS wait_timeout, @@general_log AS general_log"+
		// SHOW GRANTS can wait for a GRANT: the clock is asked after it, at once before the uptime.
		";SHOW GLOBAL VARIABLES LIKE 'wsrep_on';SHOW GRANTS;SELECT UNIX_TIMESTAMP() AS clock;SHOW GLOBAL STATUS LIKE 'Uptime';"+
		mariadb.RoleStatement+";SELECT UNIX_TIMESTAMP() AS clock")
	if err != nil {
		return fmt.Errorf("start session: %w", err)
	}
	if len(tables) == 0 {
		return fmt.Errorf("start session: %w: no answer to the first query", errUnsupported)
	}
	row := tables[0].Row(0)
	id, ok, err := row.Uint("id")
	if err != nil || !ok {
		return fmt.Errorf("start session: connection id: %w", errors.Join(err, errUnsupported))
	}
	s.id = id
	if greeted, known := s.net.greetedAs(); known && greeted != uint32(id) {
		return fmt.Errorf("start session: greeted as connection %d, answered as %d: %w", greeted, id, locks.ErrSessionChanged)
	}
	if got, _, err := row.Uint("wait_timeout"); err != nil || time.Duration(got)*time.Second != w {
		return fmt.Errorf("start session: %w: asked for %v, it is %d s", locks.ErrWaitTimeout, w, got)
	}
	s.version, s.flavor = topology.ParseVersion(row.String("version"))
	if want != topology.FlavorUnknown && want != s.flavor {
		return fmt.Errorf("%w: the server is %s (version %s), the configuration says flavor = %s", errUnsupported, s.flavor, s.version.Text, want)
	}
	if err := s.speak(ctx); err != nil {
		return err
	}
	if len(tables) > 4 {
		up, _, err := tables[4].Row(0).Uint("Value")
		if err != nil {
			return fmt.Errorf("start session: uptime: %w", err)
		}
		clock, _, _ := tables[3].Row(0).Uint("clock")
		s.boot = int64(clock - up) // up is below zero where the clock was set back
		later, _, _ := tables[len(tables)-1].Row(0).Uint("clock")
		s.bootExact = later-clock <= 1 // the server has not stalled between the two readings
		s.uptime, s.aged = time.Duration(min(up, 1<<31))*time.Second, true
	}
	if len(tables) > 5 {
		s.role = tables[5].Row(0).String("Value")
	}
	if len(tables) > 2 {
		s.seesProcesses = mariadb.HasPrivilege(tables[2].Rows, mariadb.Process)
		s.account = mariadb.Account(tables[2].Rows, s.account)
		s.lacks = s.dialect.Lacking(tables[2].Rows, s.dialect.OperateGrants(true))
		s.lacksToWatch = s.dialect.Lacking(tables[2].Rows, s.dialect.Grants()[:1])
		if !s.seesProcesses { // SUPER does not stand in for it
			s.lacksToWatch = append(s.lacksToWatch, s.dialect.Grants()[1])
		}
		s.heartbeats = s.flavor == topology.MySQL && mayRead(tables[2].Rows, mysqldialect.HeartbeatTable)
	}
	if len(tables) > 1 && serversql.IsGalera(tables[1].Row(0).String("Value"), s.wsrepProvider) {
		return fmt.Errorf("%w: Galera nodes do not support advisory locks and need no failover", errUnsupported)
	}
	return s.avoidGeneralLog(ctx, tables)
}

// avoidGeneralLog keeps the replication password out of MariaDB's general log, if the greeting shows that the log is on
// and that the account may do so.
func (s *session) avoidGeneralLog(ctx context.Context, greeting []sqlrows.Table) error {
	if s.flavor == topology.MySQL || len(greeting) < 3 || greeting[0].Row(0).String("general_log") != "1" ||
		!mariadb.HasPrivilege(greeting[2].Rows, "SUPER") {
		return nil
	}
	if _, err := s.Query(ctx, serversql.SkipQueryLogs); err != nil && Code(err) != sqlcode.SpecificAccessDenied {
		return fmt.Errorf("start session: %w", err)
	}
	return nil
}

// speak chooses the dialect.
func (s *session) speak(ctx context.Context) error {
	if s.flavor != topology.MySQL {
		s.dialect = dialect.MariaDB(s.version)
		if err := mariadb.CheckVersion(s.version); err != nil {
			return fmt.Errorf("%w: %w", errUnsupported, err)
		}
		return s.readBinlogEngine(ctx)
	}
	if err := mysqldialect.CheckVersion(s.version); err != nil {
		return fmt.Errorf("%w: %w", errUnsupported, err)
	}
	tables, err := s.Query(ctx, mysqldialect.PluginStatement+";"+mysqldialect.GroupStatement+
		";SHOW GLOBAL VARIABLES LIKE 'wsrep_provider';"+serversql.SkipUnindexed)
	if denied := len(tables) == 3 && Code(err) == sqlcode.SpecificAccessDenied; err != nil && !denied {
		return fmt.Errorf("start session: %w", err)
	}
	plugin := mysqldialect.NoPlugin
	if len(tables) > 0 {
		plugin = mysqldialect.ParsePlugin(&tables[0])
	}
	if len(tables) > 1 && tables[1].Row(0).String("Value") != "" {
		return fmt.Errorf("%w: group_replication_group_name is set: a member of Group Replication chooses its primary itself", errUnsupported)
	}
	if len(tables) > 2 {
		s.wsrepProvider = tables[2].Row(0).String("Value")
	}
	s.usePlugin(plugin)
	return nil
}

// mayRead reports whether the result of SHOW GRANTS lets an account read a table.
func mayRead(grants [][]*string, table string) bool {
	schema, name, _ := strings.Cut(table, ".")
	for _, r := range grants {
		if len(r) == 0 || r[0] == nil {
			continue
		}
		list, on, ok := strings.Cut(strings.TrimPrefix(*r[0], "GRANT "), " ON ")
		if !ok || !strings.Contains(list+",", "SELECT,") {
			continue
		}
		for _, object := range []string{"*.*", "`" + schema + "`.*", "`" + schema + "`.`" + name + "`"} {
			if strings.HasPrefix(on, object+" TO ") {
				return true
			}
		}
	}
	return false
}

// lockStatement asks for the locks and for further columns.
func lockStatement(names locks.Names, columns ...string) string {
	return "SELECT " + strings.Join(append(names.ProbeColumns(), columns...), ",")
}

// withStatus extends SQL that ends in a lockStatement to all that a probe shows.
func (s *session) withStatus(sql string) string {
	if s.status == (unique.Handle[string]{}) {
		s.status = unique.Make(s.statusSQL())
	}
	return sql + s.status.Value()
}

func (s *session) statusSQL() string {
	text := "," + strings.Join(s.dialect.ProbeColumns(), ",") + ";" + s.dialect.ReplicationStatement()
	if s.heartbeats {
		text += ";" + mysqldialect.HeartbeatStatement
	}
	if s.extra {
		text += ";" + mysqldialect.PluginStatement
	}
	return text
}

// usePlugin takes in the semi-sync plugin that a MySQL server has.
func (s *session) usePlugin(plugin mysqldialect.Plugin) {
	s.dialect, s.extra = mysqldialect.Dialect{Version: s.version, Plugin: plugin}, plugin == mysqldialect.NoPlugin
	s.status = unique.Handle[string]{}
}

// Query implements locks.Querier.
func (s *session) Query(ctx context.Context, query string) ([]sqlrows.Table, error) {
	return processlist.Query(query, func(query string) ([]sqlrows.Table, error) { return s.send(ctx, query) })
}

// send sends a query once. All text from a server enters here, so this is where secrets are removed.
func (s *session) send(ctx context.Context, query string) (_ []sqlrows.Table, err error) {
	defer func() {
		if errors.Is(err, context.Canceled) && errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			err = context.DeadlineExceeded // see watch
		}
		err = redactError(query, err)
	}()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = s.net.Close() })
	tables, err := s.client.query(serversql.LimitReads(query, serversql.ProbeLimit(ctx), s.flavor))
	stop()
	return tables, cmp.Or(ctx.Err(), err)
}

// close resets the connection; the server releases what it held.
func (s *session) close() {
	if s.stop != nil {
		s.stop()
	}
	if s.net != nil {
		_ = s.net.Close()
	}
	s.client.quit()
}

// goodbye ends the session in an orderly way after its locks were released.
func (s *session) goodbye() {
	if s.net != nil {
		s.net.linger(-1)
	}
	if s.stop != nil {
		s.stop()
	}
	s.client.quit()
}
