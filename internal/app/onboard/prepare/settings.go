package prepare

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

type setting struct{ name, value string }

// dynamic lists the settings that a server needs in any role and accepts while it runs.
func (p *planner) dynamic(s *Facts) []setting {
	timeout := s.term("slave_net_timeout")
	list := []setting{{timeout, strconv.Itoa(p.netTimeout(s, s.number(timeout)))}}
	if p.rowFormat {
		list = append(list, setting{"binlog_format", "ROW"})
	}
	list = append(list, p.fullRows(s)...)
	if p.strictGTID {
		list = append(list, setting{"gtid_strict_mode", "ON"})
	}
	if slices.Contains(p.acknowledgers, s) && !p.cfg.Operations.CrossSiteSemiSync {
		list = append(list, setting{s.semiSync("slave_enabled"), "ON"})
	}
	if p.onlyVotes(s) && !p.cfg.Operations.CrossSiteSemiSync {
		list = append(list, setting{s.semiSync("slave_enabled"), "OFF"})
	}
	return slices.Concat(list, binlogLimits(s), p.flushing(s), p.parallel(s), p.scheduler(s))
}

func (p *planner) settings() {
	// A replica that logs statements cannot apply rows.
	p.rowFormat = !slices.ContainsFunc(p.servers, func(s topology.Server) bool { return s.BinlogFormat == "STATEMENT" })
	// Strict mode stops replication at a GTID out of order, which an external source or an errant transaction causes.
	p.strictGTID = !p.primary.mySQL() && len(p.graph.External) == 0
	for _, s := range p.replicas() {
		if errant := p.errant(s); errant != "" {
			p.strictGTID = false
			if !p.mayDiverge {
				p.manual("%s has transactions that the primary lacks (%s), so it cannot be promoted. See docs/runbooks/errant.md.", s.Name, errant)
			}
		}
		if !s.Sealed() {
			p.seal(s)
		}
	}
	for _, s := range p.members {
		var changes []string
		var idle []setting
		for _, v := range p.dynamic(s) {
			switch {
			case !s.lacks(v), p.alternates(s, v):
			case len(s.Replication) > 0 && (v.name == "binlog_format" && s.mySQL() || slices.Contains(p.parallel(s), v)):
				idle = append(idle, v)
			default:
				changes = append(changes, s.set(v.name, v.value))
			}
		}
		p.setWhileNotApplying(s, idle)
		p.step(s, "set the replication variables", statements(changes...))
	}
}

func (p *planner) seal(s *Facts) {
	p.step(s, "make the replica read-only", statements(s.dialect().SetReadOnly(2*time.Second)))
	p.sealed = append(p.sealed, s)
}

// setWhileNotApplying is for variables that cannot change while an applier runs. The replica keeps acknowledging.
func (p *planner) setWhileNotApplying(s *Facts, list []setting) {
	if len(list) == 0 {
		return
	}
	var names, set []string
	for _, v := range list {
		if v.name == parallelMode {
			set = append(set, s.setChannelModes(v.value)...)
		}
		names, set = append(names, v.name), append(set, s.set(v.name, v.value))
	}
	p.stoppingStep(s, "set "+strings.Join(names, ", "), statements(set...))
}

// explainLocalJobs is for MariaDB, where no monitor repairs the errant transactions of such jobs.
func (p *planner) explainLocalJobs() {
	if !p.primary.mySQL() {
		p.note("Jobs on replicas need LOCAL, as in FLUSH LOCAL PRIVILEGES, ANALYZE LOCAL TABLE and OPTIMIZE LOCAL TABLE. " +
			"Without it, the replica logs an errant transaction, which can stop its replication and prevents its promotion.")
	}
}

// errant names a transaction in a replica's binary log that the primary lacks, or nothing.
func (p *planner) errant(s *Facts) string {
	// The primary may have applied a predecessor's writes without logging them.
	primary := p.primary.Server.Server
	primary.Inherited = topology.Inherited(p.servers, p.graph, p.index(p.primary), gtid.Position{})
	// Without log_slave_updates all of the replica's log is local, under whatever server_id it had then.
	local := slices.DeleteFunc(gtid.Errant(s.BinlogState, primary.BinlogState), primary.Inherited.Contains)
	if s.LogReplicaWrites != topology.Yes && len(local) > 0 {
		return local[0].String()
	}
	return topology.OwnErrant(s.Server.Server, primary)
}
