package datacopy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

const (
	// loadMode accepts every value that a table can hold.
	loadMode = "NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION"
	// rowSettings have strings travel as their stored bytes.
	rowSettings = "SET NAMES binary, sql_mode='" + loadMode + "'"
	// dumpSettings override the global settings that would log, limit or change what is copied.
	dumpSettings = "SET sql_log_bin=0, time_zone='+00:00', autocommit=1, max_statement_time=0, idle_transaction_timeout=0, " +
		"idle_readonly_transaction_timeout=0, idle_write_transaction_timeout=0, sql_select_limit=18446744073709551615, " +
		"sql_big_selects=1, sql_safe_updates=0, sql_quote_show_create=1, enforce_storage_engine=NULL, check_constraint_checks=0"
	// loadSettings also accept the tables that an older release has created.
	loadSettings = "SET wait_timeout=31536000, lock_wait_timeout=60, foreign_key_checks=0, innodb_strict_mode=0 " +
		"/*M!101100 , system_versioning_insert_history=1, explicit_defaults_for_timestamp=1 */"
	// copyLock is held on the target by the one session that may use trialSchema.
	copyLock = "'lockstep_copy'"
)

func openForDump(ctx context.Context, server Server) (*session, error) {
	s, err := server.open(ctx)
	if err != nil {
		return nil, err
	}
	// With fewer privileges, tables could be invisible and be left out without an error.
	grants, err := s.column(ctx, "SHOW GRANTS")
	if err == nil && !slices.ContainsFunc(grants, func(g string) bool { return strings.HasPrefix(g, "GRANT ALL PRIVILEGES ON *.* ") }) {
		err = fmt.Errorf("the account %s lacks privileges on %s: use one with ALL PRIVILEGES ON *.*", server.Config.User, server.Name)
	}
	if err == nil {
		err = s.exec(ctx, rowSettings, dumpSettings)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// openTarget opens a session that takes any row. A session keeps the packet limit that the server had when it began.
func (d *Dump) openTarget(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*connectLimit) // the limit must be restored
	defer cancel()
	first, err := openForDump(ctx, d.Target)
	if err != nil {
		return err
	}
	defer first.close()
	if err := first.exec(ctx, fmt.Sprintf("SET GLOBAL max_allowed_packet=%d", maxPacket)); err != nil {
		return err
	}
	d.target, err = openForDump(ctx, d.Target)
	if failed := first.exec(ctx, "SET GLOBAL max_allowed_packet=@@session.max_allowed_packet"); err == nil {
		err = failed
	}
	if err != nil {
		return err
	}
	return d.target.exec(ctx, loadSettings, serversql.SkipQueryLogs) // the rows include the accounts
}

// takeOver ends the session of an earlier attempt, which outlives a host that has vanished.
func (d *Dump) takeOver(ctx context.Context) error {
	got, err := d.target.row(ctx, killSessions("ID=IS_USED_LOCK("+copyLock+")"), "SELECT GET_LOCK("+copyLock+", 60)")
	if err == nil && got[0] != "1" {
		return fmt.Errorf("another copy to %s is still running: repeat the command when it has ended", d.Target.Name)
	}
	return err
}

func killSessions(condition string) string {
	return ignoring(sqlcode.NoSuchThread,
		"FOR s IN (SELECT ID FROM information_schema.PROCESSLIST WHERE ID<>CONNECTION_ID() AND "+condition+
			") DO KILL CONNECTION s.ID; END FOR")
}

func ignoring(code int, statement string) string {
	return fmt.Sprintf("BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR %d BEGIN END; %s; END", code, statement)
}

func (d *Dump) checkTarget(ctx context.Context) error {
	r, err := d.target.row(ctx, "SELECT CONCAT(@@read_only) IN ('0','OFF'), "+
		"(SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='RPL_SEMI_SYNC_MASTER_WAIT_SESSIONS')")
	switch {
	case err != nil:
		return err
	case number(r[1]) > 0: // ending such a session could tell its client that the commit has succeeded
		return fmt.Errorf("%s has commits that wait for an acknowledgement: kill and start the server, and repeat the command",
			d.Target.Name)
	case r[0] == "1":
		return fmt.Errorf("%s is writable: set read_only there, and repeat the command", d.Target.Name)
	}
	return nil
}

// installed lists what the data may depend on, and a dump does not bring.
var installed = []string{
	"SELECT CONCAT('the plugin ', PLUGIN_NAME) FROM information_schema.PLUGINS WHERE PLUGIN_STATUS='ACTIVE' " +
		"AND PLUGIN_TYPE IN ('STORAGE ENGINE','AUTHENTICATION','DATA TYPE') AND PLUGIN_LIBRARY IS NOT NULL",
	"SELECT CONCAT('the function ', name) FROM mysql.func",
	"SELECT CONCAT('lower_case_table_names=', @@lower_case_table_names)",
}

// checkLogging refuses a donor whose position would not describe the dump.
func (d *Dump) checkLogging(ctx context.Context, donor *session) error {
	id, err := d.target.row(ctx, "SELECT @@server_id")
	if err != nil {
		return err
	}
	r, err := donor.row(ctx, "SELECT @@server_id, NOT @@log_bin OR NOT @@log_slave_updates AND @@gtid_slave_pos<>''")
	switch {
	case err != nil:
		return err
	case r[0] == id[0]:
		return fmt.Errorf("%s has the same server_id as %s: check the addresses of both", d.Target.Name, d.Donor.Name)
	case r[1] == "1":
		return fmt.Errorf("%s does not log every change: the position of the dump needs log_bin and log_slave_updates", d.Donor.Name)
	}
	return nil
}

// checkAlike compares what prepare does not change on the two servers.
func (d *Dump) checkAlike(ctx context.Context, donor *session) error {
	const series = "SELECT SUBSTRING_INDEX(@@version, '.', 2)"
	own, err := d.target.row(ctx, series)
	if err != nil {
		return err
	}
	r, err := donor.row(ctx, series+", 0 /*M!101100 +1 */, @@global.time_zone, @@global.binlog_format")
	if err != nil {
		return err
	}
	if r[0] != own[0] {
		return fmt.Errorf("%s runs MariaDB %s, and a copy of %s needs MariaDB %s: "+
			"install that release series on %[1]s, and upgrade afterwards",
			d.Target.Name, own[0], d.Donor.Name, r[0])
	}
	if r[3] == "STATEMENT" {
		return fmt.Errorf("%s does not log every change when it is made: the position of the dump needs binlog_format ROW or MIXED",
			d.Donor.Name)
	}
	d.insertsHistory, d.zone = r[1] == "1", r[2]
	needed, err := donor.column(ctx, installed...)
	if err != nil {
		return err
	}
	present, err := d.target.column(ctx, installed...)
	if needed = slices.DeleteFunc(needed, func(n string) bool { return slices.Contains(present, n) }); err == nil && len(needed) > 0 {
		return fmt.Errorf("%s lacks what %s has and a dump does not bring: %s. Add that, and repeat the command",
			d.Target.Name, d.Donor.Name, some(needed))
	}
	return err
}
