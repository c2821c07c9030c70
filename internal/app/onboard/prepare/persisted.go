package prepare

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// MySQL reads the values of SET PERSIST after all option files. prepare persists a setting only to protect a server
// that restarts without its drop-in, and a later run removes the value once the server has started with the drop-in.

// Persister is the last to have set a persisted variable. MySQL keeps that across restarts, until the next SET.
type Persister struct {
	// Admin is true if the account that prepares has persisted the value, and the server has restarted since.
	Admin bool
	// Monitor is true if a monitor has set the variable since the server started, which hides who persisted it.
	Monitor bool
	// At is a Unix time.
	At int64
}

// set changes a variable that does not depend on the server's role.
func (f *Facts) set(variable, value string) string {
	if _, persisted := f.Persisted[variable]; f.mySQL() && (persisted || !f.onlySpeed(setting{variable, value})) {
		return "SET PERSIST " + variable + "=" + value
	}
	return "SET GLOBAL " + variable + "=" + value
}

func (f *Facts) onlySpeed(v setting) bool {
	return v.name == "max_binlog_size" || v.name == f.appliersVariable() && v.value != "1"
}

// persistable lists the settings that prepare makes on a running server.
func (p *planner) persistable(s *Facts) []setting {
	return slices.Concat(p.dynamic(s), gtidSettings, s.assignedID())
}

// MySQL does not show a line of my.cnf that a persisted value hides, so the drop-in has a digest of such lines. report_user holds
// the digest because it cannot change while the server runs, and has no effect beyond a column of SHOW REPLICAS.
const (
	digestVariable = "report_user"
	digestPrefix   = "lockstep-"
)

// digest is the drop-in's line that identifies its safety values. An operator's own use of the variable takes precedence.
func (p *planner) digest(s *Facts) []setting {
	if now := s.Variables[digestVariable]; !s.mySQL() || now != "" && !strings.HasPrefix(now, digestPrefix) {
		return nil
	}
	sum, persistable := sha256.New(), p.persistable(s)
	for _, v := range p.dropIn(s) {
		if slices.Contains(persistable, v) && !s.onlySpeed(v) {
			sum.Write([]byte(v.name + "=" + v.value + "\n"))
		}
	}
	return []setting{{digestVariable, digestPrefix + hex.EncodeToString(sum.Sum(nil)[:8])}}
}

// resetPersisted removes the values that contradict the drop-in, and prepare's own values where the drop-in has taken over.
func (p *planner) resetPersisted() {
	for _, s := range p.members {
		// Other steps persist these, if the running server lacks them.
		rest := slices.DeleteFunc(p.dropIn(s), func(v setting) bool {
			return s.lacks(v) && slices.Contains(p.persistable(s), v)
		})
		p.step(s, "remove persisted values that would override the drop-in", append(s.resets(rest), p.handOver(s)...))
	}
}

// resets remove the persisted values that differ from some settings.
func (f *Facts) resets(wanted []setting) (actions []Action) {
	for _, v := range wanted {
		if stored, persisted := f.Persisted[v.name]; persisted && !strings.EqualFold(stored, v.value) {
			actions = append(actions, resetPersist(v.name))
		}
	}
	return actions
}

func resetPersist(variable string) Action { return statement("RESET PERSIST IF EXISTS " + variable) }

// handOver removes prepare's own values from a server that has started with its drop-in, and names the others that hide a line.
func (p *planner) handOver(s *Facts) (actions []Action) {
	if !s.ReadDropIn || !p.loaded(s) {
		return nil
	}
	current := slices.Contains(p.digest(s), setting{digestVariable, s.Variables[digestVariable]})
	var kept, unproven []string
	for _, v := range p.dropIn(s) {
		switch {
		case !strings.EqualFold(s.Persisted[v.name], v.value):
		case !p.ownsPersisted(s, v):
			kept = append(kept, v.name)
		case current, s.onlySpeed(v), slices.Contains(gtidSettings, v): // every drop-in has the last
			actions = append(actions, resetPersist(v.name))
		default:
			unproven = append(unproven, v.name)
		}
	}
	if len(unproven) > 0 {
		p.note("%s keeps the persisted values of %s, because the drop-in with which it has started may lack them. They override "+
			"my.cnf until you install the new drop-in (--drop-ins DIR), restart the server and run prepare again.",
			s.Name, strings.Join(unproven, ", "))
	}
	if len(kept) > 0 {
		p.note("%s keeps the persisted values of %s, which may be yours. An edit of such a line in the drop-in takes effect only "+
			"after RESET PERSIST with the variable's name.", s.Name, strings.Join(kept, ", "))
	}
	return actions
}

// ownsPersisted reports whether prepare has persisted a setting. No release has recorded that, so the account and the time decide.
func (p *planner) ownsPersisted(s *Facts, v setting) bool {
	by := s.Persisters[v.name]
	switch {
	case !slices.Contains(p.persistable(s), v):
		return false
	case v.name == s.term("slave_net_timeout") && v.value != strconv.Itoa(usualNetTimeout): // prepare only keeps other values
		return false
	case v.name == s.semiSync("slave_enabled") && by.Monitor:
		return true
	}
	return by.Admin && slices.ContainsFunc(p.facts, func(f Facts) bool { return f.preparedBy(by.At) })
}

// preparedBy reports whether prepare had begun its work on a server at a Unix time. A new server gets its ID before the tables.
func (f *Facts) preparedBy(at int64) bool {
	id := f.Persisters["server_id"]
	return f.TablesCreated > 0 && f.TablesCreated <= at || len(f.assignedID()) > 0 && id.Admin && id.At <= at
}

// readPersisted sets Facts.Persisted, Persisters, ReadDropIn and TablesCreated.
func (s *session) readPersisted(ctx context.Context) error {
	f := s.facts
	if f.Persisted, f.Persisters = map[string]string{}, map[string]Persister{}; !f.mySQL() {
		return nil
	}
	// Only a restart changes the source of the first. A witness has only the second in its drop-in, and no monitor sets it there.
	fromDropIn := f.term("log_slave_updates")
	if f.Witness {
		fromDropIn = "read_only"
	}
	tables, err := s.Batch(ctx, "SELECT VARIABLE_NAME, VARIABLE_VALUE, VARIABLE_SOURCE, SET_USER, FLOOR(UNIX_TIMESTAMP(SET_TIME)) AS at "+
		"FROM performance_schema.persisted_variables LEFT JOIN performance_schema.variables_info USING (VARIABLE_NAME);"+
		"SELECT (SELECT VARIABLE_PATH FROM performance_schema.variables_info WHERE VARIABLE_NAME='"+fromDropIn+"') AS file, "+
		"(SELECT UNIX_TIMESTAMP(MIN(CREATE_TIME)) FROM information_schema.TABLES WHERE TABLE_SCHEMA="+
		sqlquote.OneLine(s.cluster.cfg.Operations.Schema())+") AS created")
	if inspect.Forbidden(err) { // such an account may not apply a plan either
		return nil
	} else if err != nil {
		return err
	}
	for i := range tables[0].Rows {
		row := tables[0].Row(i)
		name, source, user := row.String("VARIABLE_NAME"), row.String("VARIABLE_SOURCE"), row.String("SET_USER")
		at, _ := strconv.ParseInt(row.String("at"), 10, 64)
		byMonitor := slices.ContainsFunc(s.cluster.cfg.Servers, func(c config.Server) bool { return c.User == user })
		f.Persisted[name] = row.String("VARIABLE_VALUE")
		f.Persisters[name] = Persister{Admin: source == "PERSISTED" && user == s.cluster.logins[f.Name].User,
			Monitor: source == "DYNAMIC" && byMonitor, At: at}
	}
	f.ReadDropIn = strings.Contains(path.Base(tables[1].Row(0).String("file")), "lockstep")
	f.TablesCreated, _ = strconv.ParseInt(tables[1].Row(0).String("created"), 10, 64)
	return nil
}
