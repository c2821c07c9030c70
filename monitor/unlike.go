package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// settingsInterval is how often a server is asked for the settings that applications notice.
const settingsInterval = time.Minute

// likeness is what servers have set, as far as applications would notice a difference after
// the primary has moved.
type likeness struct {
	*inquiries[[]sqlrows.Table]
	known map[string]map[string]string // by server
	apply map[string]topology.ApplySettings
	// started is when each server was started, as of the last question.
	started map[string]time.Duration
}

// askForSettings takes in what servers have answered, and asks again now and then.
func (m *Monitor) askForSettings(ctx context.Context, fleet *executor.Fleet, servers []topology.Server) {
	f, able := fleet.Side, fleet.Side != nil
	l := &m.likeness
	if !able {
		*l = likeness{}
		return
	}
	if l.inquiries == nil {
		*l = likeness{newInquiries[[]sqlrows.Table](), map[string]map[string]string{}, map[string]topology.ApplySettings{}, map[string]time.Duration{}}
	}
	for _, a := range l.answers() {
		if a.err != nil {
			m.log.Debug().Str("event", "settings_unknown").Str("server", a.server).Err(a.err).Msg("the server has not told its settings")
			continue
		}
		l.known[a.server] = dialect.ParseSettings(a.value)
		l.apply[a.server] = topology.ParseApplySettings(l.known[a.server])
	}
	if slices.Contains(m.env.Policy.MayDiffer, operation.AllMayDiffer) {
		clear(l.known)
	}
	for i := range servers {
		servers[i].Apply = l.apply[servers[i].Name]
		servers[i].LogFilter = m.logFilter(servers[i].Name)
	}
	now := m.clock.Now()
	for _, s := range servers {
		if was := l.started[s.Name]; s.Up() && was != 0 && s.StartedAt > was+snapshot.RestartSlack {
			l.next[s.Name] = 0 // it has read my.cnf again
		}
		if !s.NoSpace && l.due(s, now) {
			l.started[s.Name] = s.StartedAt
			l.ask(ctx, s.Name, now+settingsInterval, func() ([]sqlrows.Table, error) {
				tables, err := f.Look(ctx, s.Name, dialect.SettingsStatement(s.Flavor))
				if err != nil {
					return nil, err
				}
				// An account that does not operate lacks the privilege for this.
				status, _ := f.Look(ctx, s.Name, dialect.Of(s).BinlogProbe())
				if s.Flavor == topology.MariaDB { // super_read_only holds for events too
					events, _ := f.Look(ctx, s.Name, mariadb.PrivilegedEvents)
					status = append(status, events...)
				} else {
					filters, _ := f.Look(ctx, s.Name, dialect.GlobalFiltersStatement) // the privilege is optional
					status = append(status, filters...)
				}
				return append(tables, status...), nil
			})
		}
	}
}

// logFilter are the filters of a server's binary log that may not differ, "" for none.
func (m *Monitor) logFilter(server string) string {
	if _, known := m.likeness.known[m.mem.chosen][topology.BinlogDoDB]; !known {
		return "" // the primary may have the same
	}
	var out []string
	for _, filter := range []string{topology.BinlogDoDB, topology.BinlogIgnoreDB} {
		if list := m.likeness.known[server][filter]; list != "" && !slices.Contains(m.env.Policy.MayDiffer, filter) {
			out = append(out, filter+" = "+list)
		}
	}
	return strings.Join(out, ", ")
}

// openNotes names the servers that take writes as soon as they are started.
func (m *Monitor) openNotes(s *scene) []string {
	var names []string
	for i := range s.Servers {
		if name := s.Servers[i].Name; topology.OpenFromStart(m.likeness.known[name]) {
			names = append(names, name)
		}
	}
	if len(names) == 0 || !m.env.Policy.AutoFailover {
		return nil
	}
	return []string{"read_only=1 is not in the my.cnf of " + strings.Join(names, ", ") + ": a server that comes back after a failover takes writes there before a monitor can look at it"}
}

// eventNotes names the scheduled events that would write on a former primary once it is started again.
func (m *Monitor) eventNotes(primary int) []string {
	if primary < 0 || !m.env.Policy.AutoFailover {
		return nil
	}
	name := m.d.servers[primary].Name
	events := m.likeness.known[name][topology.PrivilegedEvents]
	if events == "" || m.likeness.known[name]["event_scheduler"] != "ON" {
		return nil
	}
	return []string{fmt.Sprintf("%s on %s run as an account that may write to a read-only server: after a failover the former primary writes with them, when it is started again, what nobody else has, and has to be rebuilt; give them another definer (ALTER DEFINER=… EVENT …)", events, name)}
}

// unlikeFaults names the replicas that would serve applications worse than the primary does,
// if they took its place.
func (m *Monitor) unlikeFaults(s *scene, primary int) []FaultView {
	if primary < 0 { // where no monitor has published one yet
		primary = snapshot.Index(s.Servers, topology.ChoosePrimary(s.Servers, s.Graph, "").Name)
	}
	if primary < 0 || m.likeness.known[s.Servers[primary].Name] == nil {
		return nil
	}
	p := &s.Servers[primary]
	var out []FaultView
	for _, filter := range []string{topology.BinlogDoDB, topology.BinlogIgnoreDB} {
		if list := m.likeness.known[p.Name][filter]; list != "" && !slices.Contains(m.env.Policy.MayDiffer, filter) {
			out = append(out, FaultView{Code: "not_all_logged", Server: p.Name,
				Text:   fmt.Sprintf("the primary %s does not log all databases (%s = %s): what is not logged is on no replica, and a failover loses it", p.Name, filter, list),
				Remedy: "take the filter out of my.cnf, start the server again, and seed the replicas anew; or accept it: may_differ = [\"" + filter + "\"]"})
		}
	}
	for _, i := range s.Graph.Below(primary, false) {
		sv := &s.Servers[i]
		if !sv.Up() || sv.Flavor != p.Flavor || sv.Rebuilding != "" || sv.Maintenance || sv.Promotion == topology.MustNot {
			continue
		}
		if list := topology.Unlike(m.likeness.known[p.Name], m.likeness.known[sv.Name], m.env.Policy.MayDiffer); len(list) > 0 {
			out = append(out, FaultView{Code: "unlike_primary", Server: sv.Name,
				Text:   fmt.Sprintf("%s would serve applications otherwise than the primary %s does: %s", sv.Name, p.Name, strings.Join(list, "; ")),
				Remedy: "give " + sv.Name + " the same, in my.cnf and with SET GLOBAL; or name what may differ in may_differ, or give it promotion = \"must_not\""})
		}
	}
	return out
}
