package prepare

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
)

var gtidModes = []string{"OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"}

var gtidSettings = []setting{{"enforce_gtid_consistency", "ON"}, {"gtid_mode", "ON"}}

// gtidMode turns MySQL's GTIDs on online. All servers finish a stage before any begins the next.
func (p *planner) gtidMode() error {
	if !slices.ContainsFunc(p.members, func(s *Facts) bool { return s.mySQL() && s.GTIDMode != "ON" }) {
		return nil
	}
	if obstacle := p.gtidModeObstacle(); obstacle != "" {
		return fmt.Errorf("gtid_mode must be turned on for all servers together, but %s; "+
			"change that, or turn gtid_mode on yourself (docs/special/prepare.md)", obstacle)
	}
	p.unfinished = p.awaitsDelayed()
	const consistency = "enforce_gtid_consistency"
	for _, s := range slices.Backward(p.members) { // a replica must not reject what its source still accepts
		if s.Variables[consistency] == "ON" || p.unfinished && p.behindDelay(s) {
			continue
		}
		var first []Action
		if source, r := p.link(s); s != p.primary {
			first = pastAnonymous(source, r)
		} else if p.options.GTIDTrial > 0 {
			first = []Action{statement("SET GLOBAL " + consistency + "=WARN"), watchViolations(p.options.GTIDTrial)}
		}
		p.step(s, "reject statements that GTIDs cannot replicate", append(first, statement(s.set(consistency, "ON"))))
	}
	p.gtidStage("OFF_PERMISSIVE")
	p.gtidStage("ON_PERMISSIVE")
	if p.unfinished {
		return nil
	}
	for _, s := range slices.Backward(p.members) {
		var drain []Action
		if source, r := p.link(s); s != p.primary {
			drain = pastAnonymous(source, r)
		}
		p.step(s, "finish the transactions that have no GTID", append(drain, awaitStatus("Ongoing_anonymous_transaction_count", "0")))
	}
	p.markAnonymous()
	p.gtidStage("ON")
	p.note("Take a new backup afterwards. With gtid_mode = ON, binary logs from before the change cannot be applied, " +
		"so older backups cannot be rolled forward on these servers, and cannot become their replicas.")
	return nil
}

func (p *planner) gtidStage(mode string) {
	for _, s := range p.members {
		if slices.Index(gtidModes, s.GTIDMode) < slices.Index(gtidModes, mode) {
			p.step(s, "advance gtid_mode", statements(s.set("gtid_mode", mode)))
		}
	}
}

// gtidModeObstacle names what the change would break, or nothing.
func (p *planner) gtidModeObstacle() string {
	for i := range p.facts {
		s := &p.facts[i]
		strangers := serversql.UnconfiguredReplicas(s.Replicas, p.servers)
		switch {
		case s.Maintenance:
			return s.Name + " is in maintenance"
		case len(strangers) > 0:
			return fmt.Sprintf("the replica with %s is not in the configuration", strangers[0])
		case len(s.Replication) > 1 || s == p.primary && len(s.Replication) > 0:
			return s.Name + " has an additional source"
		case s == p.primary && p.options.GTIDTrial > 0 && s.Variables["enforce_gtid_consistency"] != "ON" &&
			s.Variables["performance_schema"] != "ON":
			return "without performance_schema the workload cannot be checked for statements that would fail (--gtid-trial=0 skips the check)"
		}
	}
	return ""
}
