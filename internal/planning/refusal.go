package planning

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// checks collects refusals; forced ones become overrides.
type checks struct {
	kind      operation.Kind
	force     bool
	refusals  []operation.Refusal
	overrides []string
	// objections are the refusals and overrides that package evidence has raised.
	objections []evidence.Reason
	// lossy is set if an operator has forced a successor though other replicas have more.
	lossy bool
	// mayLose is set if transactions may be lost, for that or any other reason.
	mayLose bool
}

func (k *checks) refuse(code, remedy, format string, args ...any) {
	k.refusals = append(k.refusals, operation.Refusal{Code: code, Text: fmt.Sprintf(format, args...), Remedy: remedy})
}

// doubt is a refusal that force overrides.
func (k *checks) doubt(code, remedy, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if k.force {
		k.overrides = append(k.overrides, text)
		k.lossy = k.lossy || report.Is(code, report.ForceLoses)
		k.mayLose = k.mayLose || k.lossy || report.Is(code, report.ForceMayLose)
		return
	}
	k.refusals = append(k.refusals, operation.Refusal{Code: code, Text: text, Remedy: remedy, Force: true})
}

// object adds the objections of package evidence.
func (k *checks) object(reasons ...evidence.Reason) {
	for _, r := range reasons {
		add := k.refuse
		if r.Overridable {
			add = k.doubt
		}
		add(r.Code, r.Remedy, "%s", r.Text)
	}
	k.objections = append(k.objections, reasons...)
}

// silentCause returns the replica whose silence causes a refusal, or "". Any other refusal is a problem of its own, with a remedy
// that the trouble of a server must not hide.
func (k *checks) silentCause(r operation.Refusal) string {
	i := slices.IndexFunc(k.objections, func(o evidence.Reason) bool { return o.Code == r.Code && o.Text == r.Text })
	if i < 0 || r.Code != evidence.CodeAcknowledgerDown && r.Code != evidence.CodeReplicaAheadDown {
		return ""
	}
	return k.objections[i].Server
}

// unfit adds the defects of a server that is to be promoted.
func (k *checks) unfit(s *topology.Server, defects []topology.Fault) {
	for _, f := range defects {
		k.ineligible(s, f.Text)
	}
}

// ineligible objects to a promotion. An operator can override that, unless the server has no data at all.
func (k *checks) ineligible(s *topology.Server, why string) {
	if s.Witness {
		k.refuse("witness", "name another server", "%s cannot be promoted: %s", s.Name, why)
		return
	}
	k.doubt("unfit", "name another server, or override", "%s should not be promoted: %s", s.Name, why)
}

// maintenance objects to changing the data or the role of a server in maintenance. For a witness, that cannot be overridden.
func (k *checks) maintenance(s topology.Settings) {
	if s.Witness {
		k.refuse("witness", "to make it a replica, see docs/setup/layouts.md#a-witness-without-data",
			"%s is a witness, which only votes", s.Name)
		return
	}
	k.doubt("maintenance", "clear it: lockstepctl maintenance clear "+s.Name, "%s is in maintenance", s.Name)
}

// rebuilding refuses to use a server whose data is being replaced.
func (k *checks) rebuilding(s topology.Server) {
	k.refuse("rebuilding", "wait until it has finished, or restart it", "%s: %s", s.Name, s.Rebuilding)
}

// noCandidate refuses with the reason against each server, and what would make one eligible. A remedy that is not "" replaces that.
func (k *checks) noCandidate(ranking topology.Ranking, candidates []candidate, remedy string) {
	var reasons, remedies []string
	for _, c := range ranking.Candidates {
		if c.Rejected != "" {
			reasons = append(reasons, c.Server+": "+c.Rejected)
		}
	}
	for _, c := range candidates {
		if c.grade == ineligible && c.fault.Remedy != "" && !slices.Contains(remedies, c.fault.Remedy) {
			remedies = append(remedies, c.fault.Remedy)
		}
	}
	k.refuse("no_candidate", cmp.Or(remedy, strings.Join(remedies, "; or "), "see docs/runbooks/no-failover.md"),
		"%s", strings.TrimSuffix(ranking.Reason+": "+strings.Join(reasons, "; "), ": "))
}

func (k *checks) err() error {
	if len(k.refusals) == 0 {
		return nil
	}
	return &operation.RefusedError{Kind: k.kind, Refusals: k.refusals}
}
