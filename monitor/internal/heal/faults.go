package heal

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Faults reports the servers whose healing is blocked or has failed.
func (h *Healer) Faults() (out []snapshot.Fault) {
	for _, name := range h.Env.Servers {
		// A server that replicates is no patient, although its flashback may have steps left.
		if h.patients[name] == nil && !h.Store.State().Rebuilds[name].Resumable() {
			continue
		}
		p, f := cmp.Or(h.patients[name], &patient{}), cmp.Or(h.flashbacks[name], &flashback{})
		reasons := slices.DeleteFunc([]string{f.problem, p.failure, p.obstacle}, func(s string) bool { return s == "" })
		if len(reasons) == 0 {
			continue
		}
		action := remedy(name, p.obstacle, cmp.Or(f.refusal, p.refusal))
		text := strings.Replace(strings.Join(reasons, "; "), " ("+action+")", "", 1)
		out = append(out, snapshot.Fault{Code: "not_healed", Server: name, Remedy: action,
			Text: name + " is not healed automatically: " + text})
	}
	return out
}

// remedy always names a command.
func remedy(server, obstacle string, r operation.Refusal) string {
	switch {
	case obstacle == whilePaused:
		return "when the reason for the pause is over, lockstepctl resume"
	case obstacle == inMaintenance:
		return "when the work is done, lockstepctl maintenance clear " + human.ShellWord(server)
	case r.Code == topology.CodeCannotOperate, strings.Contains(r.Remedy, "lockstepctl "):
		return r.Remedy
	}
	return "remove the cause, and the monitor tries again; or save what is needed (docs/runbooks/errant.md), then lockstepctl rebuild " +
		human.ShellWord(server) + " --force"
}
