package publish

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jmoiron/sqlx"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// auditEvery is how often the settings of a ProxySQL are read. A failed attempt is repeated with the next check of the routing.
	auditEvery = 10 * time.Second
	// safeTimeoutMS is the shortest limit on a write that is accepted. ProxySQL's defaults are 4 and 24 hours, and it cannot
	// turn them off.
	safeTimeoutMS = int64(time.Hour / time.Millisecond)
)

// audit is what is known of a proxy's settings. Only fault may be used from another goroutine.
type audit struct {
	at      time.Time
	failing string
	fault   atomic.Pointer[view.FaultView]
}

// checkSettings corrects the unsafe defaults of a ProxySQL, and reports the unsafe settings that remain.
func (d *driver) checkSettings(ctx context.Context, v view.View) {
	p, isProxySQL := d.p.(ProxySQL)
	recent := d.audit.failing == "" && !d.audit.at.IsZero() && time.Since(d.audit.at) < auditEvery
	if !isProxySQL || v.Primary == nil || recent {
		return
	}
	d.audit.at = time.Now()
	err := redact.Error(d.auditSettings(ctx, p, v))
	if err == nil {
		d.audit.failing = ""
		return
	}
	if d.audit.failing != lasting(err) {
		d.log.Warn().Str("event", p.Name()+"_failed").Str("cluster", v.Cluster).AnErr("error", err).
			Msg("cannot check or correct the settings of the proxy")
	}
	d.audit.failing = lasting(err)
}

// auditSettings keeps the last finding while the settings cannot be read.
func (d *driver) auditSettings(ctx context.Context, p ProxySQL, v view.View) error {
	settings, err := p.settings(ctx)
	if err != nil {
		return err
	}
	mysql := slices.ContainsFunc(v.Servers, func(s view.ServerView) bool { return s.Flavor == topology.MySQL.String() })
	if due := settings.corrections(!mysql); len(due) > 0 {
		var applied bool
		if applied, err = p.correct(ctx, due); applied {
			for _, c := range due {
				settings.variables[c.variable] = c.safe
				d.log.Warn().Str("event", "proxysql_corrected").Str("cluster", v.Cluster).Stringer("setting", c).
					Msg("an unsafe default of ProxySQL was changed, for all its hostgroups")
			}
		}
	}
	fault := unsafeFault(p.Address, v.Monitor.Name, settings.hazards(p.Writer, !mysql))
	if reason, ok := errors.AsType[leftAlone](err); ok {
		fault.Text += "; the monitor does not correct that, because " + string(reason)
		err = nil
	}
	d.audit.fault.Store(fault)
	return err
}

// proxySettings are the settings with which ProxySQL repeats or kills statements.
type proxySettings struct {
	variables map[string]string
	rules     []queryRule
	// writerTimeout is the default_query_timeout of the writer's hostgroup; zero if it has none.
	writerTimeout int64
}

// queryRule is an active row of mysql_query_rules that sets retries or timeout.
type queryRule struct {
	ID               int
	Retries, Timeout int64
	// Destination is -1 if the rule names no hostgroup.
	Destination     int
	Digest, Pattern string
	Negated, Final  bool
}

const (
	retriesVariable = "mysql-query_retries_on_failure"
	killVariable    = "mysql-kill_backend_connection_when_disconnect"
)

const defaultQueryTimeout = "86400000"

// timeoutDefaults are the variables after whose time ProxySQL sends KILL QUERY, also to a commit.
var timeoutDefaults = []struct{ name, value string }{
	{"mysql-default_query_timeout", defaultQueryTimeout},
	{"mysql-max_transaction_time", "14400000"},
}

func (p ProxySQL) settings(ctx context.Context) (proxySettings, error) {
	out := proxySettings{variables: map[string]string{}}
	db, err := p.open()
	if err != nil {
		return out, err
	}
	defer func() { _ = db.Close() }()
	names := []string{retriesVariable, killVariable}
	for _, t := range timeoutDefaults {
		names = append(names, t.name)
	}
	var variables []struct{ Name, Value string }
	if err := db.SelectContext(ctx, &variables, "SELECT variable_name name, variable_value value FROM runtime_global_variables "+
		"WHERE variable_name IN ('"+strings.Join(names, "','")+"')"); err != nil {
		return out, err
	}
	for _, v := range variables {
		out.variables[v.Name] = v.Value
	}
	if out.writerTimeout, err = hostgroupTimeout(ctx, db, p.Writer); err != nil {
		return out, err
	}
	err = db.SelectContext(ctx, &out.rules, "SELECT rule_id id, COALESCE(retries,0) retries, COALESCE(timeout,0) timeout, "+
		"COALESCE(destination_hostgroup,-1) destination, COALESCE(match_digest,'') digest, COALESCE(match_pattern,'') pattern, "+
		"negate_match_pattern negated, apply final FROM runtime_mysql_query_rules WHERE active=1 AND (retries>0 OR timeout>0) ORDER BY 1")
	return out, err
}

// hostgroupTimeout reads the setting with which ProxySQL 3 overrides mysql-default_query_timeout. It checks the schema first,
// because earlier releases lack the table or the column.
func hostgroupTimeout(ctx context.Context, db *sqlx.DB, id int) (ms int64, err error) {
	const table = "runtime_mysql_hostgroup_attributes"
	var found int
	err = db.GetContext(ctx, &found, "SELECT COUNT(*) FROM sqlite_master WHERE name='"+table+"' AND sql LIKE '%hostgroup_settings%'")
	if err != nil || found == 0 {
		return 0, err
	}
	var rows []string
	err = db.SelectContext(ctx, &rows, fmt.Sprintf("SELECT hostgroup_settings FROM %s WHERE hostgroup_id=%d", table, id))
	if err != nil || len(rows) == 0 {
		return 0, err
	}
	var settings struct {
		Timeout float64 `json:"default_query_timeout"`
	}
	_ = json.Unmarshal([]byte(rows[0]), &settings) // the column may be empty, and ProxySQL ignores an invalid value too
	return int64(settings.Timeout), nil
}

// scope is where ProxySQL keeps a setting.
type scope int

const (
	inVariable scope = iota
	inQueryRule
	inHostgroup
)

// hazard is an unsafe setting, and the assignment that makes it safe.
type hazard struct {
	setting, fix string
	scope        scope
	// kills is true if the setting kills statements, and false if it repeats them.
	kills bool
}

// hazards lists the unsafe settings. killConfirms is true for servers on which a KILL confirms a waiting commit.
func (s proxySettings) hazards(writer int, killConfirms bool) []hazard {
	var out []hazard
	variable := func(name, safe string, kills bool) {
		out = append(out, hazard{setting: name + "=" + s.variables[name], fix: name + "=" + safe, kills: kills})
	}
	rules := func(column string, kills bool, unsafe func(queryRule) bool) {
		var ids []string
		for _, r := range s.rules {
			if unsafe(r) {
				ids = append(ids, strconv.Itoa(r.ID))
			}
		}
		if list := strings.Join(ids, ","); list != "" {
			out = append(out, hazard{setting: column + " in query rule " + list,
				fix: column + "=NULL WHERE rule_id IN (" + list + ")", scope: inQueryRule, kills: kills})
		}
	}
	if n, _ := strconv.Atoi(s.variables[retriesVariable]); n > 0 {
		variable(retriesVariable, "0", false)
	}
	// A prepared write inherits the retries of the session's last query in that hostgroup. And a rule's destination alone
	// proves nothing, because the statements of a transaction stay on the writer, COMMIT too.
	rules("retries", false, func(r queryRule) bool { return r.Retries > 0 && (!r.onlySelects() || !r.leadsAwayFrom(writer)) })
	if !killConfirms {
		return out
	}
	if kills, _ := strconv.ParseBool(s.variables[killVariable]); kills {
		variable(killVariable, "'false'", true)
	}
	for _, t := range timeoutDefaults {
		if ms, err := strconv.ParseInt(s.variables[t.name], 10, 64); err == nil && ms < safeTimeoutMS {
			variable(t.name, t.value, true)
		}
	}
	if ms := s.writerTimeout; ms > 0 && ms < safeTimeoutMS {
		out = append(out, hazard{setting: fmt.Sprintf("default_query_timeout=%d in hostgroup %d", ms, writer),
			scope: inHostgroup, kills: true,
			fix: fmt.Sprintf("hostgroup_settings=JSON_REPLACE(hostgroup_settings,'$.default_query_timeout',%s) "+
				"WHERE hostgroup_id=%d AND hostgroup_settings<>''", defaultQueryTimeout, writer)})
	}
	rules("timeout", true, func(r queryRule) bool { return r.Timeout > 0 && r.Timeout < safeTimeoutMS && !r.onlySelects() })
	return out
}

func (r queryRule) leadsAwayFrom(hostgroup int) bool {
	return r.Final && r.Destination >= 0 && r.Destination != hostgroup
}

func (r queryRule) onlySelects() bool {
	selects := func(expression string) bool {
		return strings.HasPrefix(strings.ToUpper(expression), "^SELECT") && !strings.Contains(expression, "|")
	}
	return !r.Negated && (selects(r.Digest) || selects(r.Pattern))
}

// unsafeFault is nil without hazards. It names the monitor, because others show the fault too and the address is usually local.
func unsafeFault(address, monitorName string, hazards []hazard) *view.FaultView {
	if len(hazards) == 0 {
		return nil
	}
	return &view.FaultView{Code: "proxysql_unsafe",
		Text:   fmt.Sprintf("ProxySQL at %s of monitor %s can %s", address, monitorName, dangers(hazards)),
		Remedy: "in ProxySQL's admin interface: " + fixes(hazards)}
}

func dangers(hazards []hazard) string {
	settings := map[bool][]string{}
	for _, h := range hazards {
		settings[h.kills] = append(settings[h.kills], h.setting)
	}
	var out []string
	if repeat := settings[false]; len(repeat) > 0 {
		out = append(out, "apply a write twice ("+strings.Join(repeat, "; ")+")")
	}
	if kill := settings[true]; len(kill) > 0 {
		out = append(out, "kill a waiting commit, which confirms writes that no replica has ("+strings.Join(kill, "; ")+")")
	}
	return strings.Join(out, " and ")
}

func fixes(hazards []hazard) string {
	var variables, rules, hostgroups []string
	for _, h := range hazards {
		switch h.scope {
		case inQueryRule:
			rules = append(rules, "UPDATE mysql_query_rules SET "+h.fix)
		case inHostgroup: // SAVE MYSQL SERVERS would also store the current primary, which is stale after a restart
			update := "mysql_hostgroup_attributes SET " + h.fix
			hostgroups = append(hostgroups, "UPDATE "+update, "LOAD MYSQL SERVERS TO RUNTIME", "UPDATE disk."+update)
		case inVariable:
			variables = append(variables, "SET "+h.fix)
		}
	}
	if len(variables) > 0 {
		variables = append(variables, loadVariables, "SAVE MYSQL VARIABLES TO DISK")
	}
	if len(rules) > 0 {
		rules = append(rules, "LOAD MYSQL QUERY RULES TO RUNTIME", "SAVE MYSQL QUERY RULES TO DISK")
	}
	return strings.Join(slices.Concat(variables, rules, hostgroups), "; ")
}
