package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jmoiron/sqlx"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// correction replaces an unsafe default of ProxySQL. Any other value is an operator's choice, and is only reported.
type correction struct{ variable, standard, safe string }

func (c correction) String() string { return c.variable + "=" + c.safe }

// update changes one row. SAVE MYSQL VARIABLES TO DISK would also store the values that an operator is only trying out.
// A repetition writes nothing, so a slow disk delays only the first attempt.
func (c correction) update(table string) string {
	return fmt.Sprintf("UPDATE %s SET variable_value=%s WHERE variable_name=%s AND variable_value<>%[2]s",
		table, sqlquote.SQLite(c.safe), sqlquote.SQLite(c.variable))
}

// corrections lists the unsafe defaults that are in effect. killConfirms is as for hazards.
func (s proxySettings) corrections(killConfirms bool) []correction {
	all := []correction{{retriesVariable, "1", "0"}}
	if killConfirms {
		all = append(all, correction{killVariable, "true", "false"})
	}
	return slices.DeleteFunc(all, func(c correction) bool { return s.variables[c.variable] != c.standard })
}

// leftAlone is the reason why corrections would change more than they should.
type leftAlone string

func (l leftAlone) Error() string { return string(l) }

// correct applies all corrections or none. The running values change last, so that an interrupted attempt is due again.
// A disk that refuses the values does not stop it, so applied can be true beside an error.
func (p ProxySQL) correct(ctx context.Context, due []correction) (applied bool, err error) {
	db, err := p.open()
	if err != nil {
		return false, err
	}
	defer func() { _ = db.Close() }()
	synchronized, err := synchronizes(ctx, db, "admin-cluster_mysql_variables_diffs_before_sync")
	if err != nil {
		return false, err
	}
	if synchronized {
		return false, leftAlone("ProxySQL Cluster synchronizes the variables")
	}
	if err := checkNothingPending(ctx, db, due); err != nil {
		return false, err
	}
	var stored, staged []string
	for _, c := range due {
		stored, staged = append(stored, c.update("disk.global_variables")), append(staged, c.update("global_variables"))
	}
	notStored := execAll(ctx, db, stored...)
	// The disk may have taken long enough for an operator to begin a change.
	if err := checkNothingPending(ctx, db, due); err != nil {
		return false, err
	}
	err = execAll(ctx, db, append(staged, loadVariables)...)
	return err == nil, errors.Join(notStored, err)
}

const loadVariables = "LOAD MYSQL VARIABLES TO RUNTIME"

// stagedVariable is a variable whose value in memory is spelled differently from the running one.
type stagedVariable struct{ Name, Staged, Running string }

// checkNothingPending refuses if loadVariables would apply more than the corrections. It shows no values: one is a password.
func checkNothingPending(ctx context.Context, db *sqlx.DB, due []correction) error {
	var rows []stagedVariable
	err := db.SelectContext(ctx, &rows, "SELECT variable_name name, m.variable_value staged, r.variable_value running "+
		"FROM global_variables m JOIN runtime_global_variables r USING (variable_name) "+
		"WHERE variable_name LIKE 'mysql-%' AND m.variable_value<>r.variable_value ORDER BY 1")
	if err != nil {
		return err
	}
	var names []string
	for _, v := range rows {
		if v.pending(due) {
			names = append(names, v.Name)
		}
	}
	if len(names) > 0 {
		return leftAlone(loadVariables + " would also apply the pending change of " + strings.Join(names, ", "))
	}
	return nil
}

// pending is false for the differences that remain after loadVariables.
func (v stagedVariable) pending(due []correction) bool {
	switch v.Name {
	case "mysql-server_capabilities":
		// ProxySQL takes these bits from mysql-have_compress and mysql-have_ssl. Its own sample configuration has that difference.
		const derived = 1<<5 | 1<<11 | 1<<26 // CLIENT_COMPRESS, CLIENT_SSL, CLIENT_ZSTD_COMPRESSION_ALGORITHM
		staged, _ := strconv.ParseInt(v.Staged, 10, 64)
		running, _ := strconv.ParseInt(v.Running, 10, 64)
		return (staged^running)&^derived != 0
	case "mysql-default_session_track_gtids":
		return !strings.EqualFold(v.Staged, v.Running)
	}
	// An interrupted attempt, or that of another daemon, has staged the same value.
	own := slices.ContainsFunc(due, func(c correction) bool { return c.variable == v.Name && sameValue(v.Staged, c.safe) })
	return !own && !sameValue(v.Staged, v.Running)
}

// sameValue allows for switches, which keep an operator's spelling in memory, such as 1, while the running value is true.
func sameValue(a, b string) bool {
	x, errA := strconv.ParseBool(a)
	y, errB := strconv.ParseBool(b)
	return a == b || errA == nil && errB == nil && x == y
}
