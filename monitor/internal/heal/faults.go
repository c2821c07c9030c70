package heal

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

const codeNotHealed = "not_healed"

// Faults reports the servers whose healing is blocked or has failed.
func (h *Healer) Faults() (faults []snapshot.Fault) {
	for _, name := range h.Env.Servers {
		// A server that replicates is no patient, although its flashback may have steps left.
		if h.patients[name] == nil && !h.Store.State().Rebuilds[name].Resumable() {
			continue
		}
		p, f := cmp.Or(h.patients[name], &patient{}), cmp.Or(h.flashbacks[name], &flashback{})
		reasons := slices.DeleteFunc([]string{f.problem, p.failure, p.obstacle}, func(s string) bool { return s == "" })
		if len(reasons) > 0 {
			steps, cause := remedy(name, p.obstacle, cmp.Or(f.refusal, p.refusal))
			faults = append(faults, snapshot.Fault{Code: codeNotHealed, Server: name, Remedy: steps, Cause: cause,
				Text: name + " is not healed automatically: " + strings.Join(reasons, "; ")})
		}
	}
	return faults
}

// AlignRemedies keeps the faults of a former primary from advising different repairs, or a repair that the monitor is about to make.
func (h *Healer) AlignRemedies(faults []snapshot.Fault) {
	for i := range faults {
		f := &faults[i]
		blocked := slices.IndexFunc(faults, func(o snapshot.Fault) bool { return o.Code == codeNotHealed && o.Server == f.Server })
		stuck := f.Case&report.StuckCommits != 0
		switch p := h.patients[f.Server]; {
		case stuck && blocked >= 0 && faults[blocked].Cause == "not_reversible": // the commits have to end before any rebuild
			faults[blocked].Remedy = "no other repair is possible before its waiting commits have ended (see not_read_only)"
			faults[blocked].Cause = f.Code
			f.Case = 0
		case stuck && blocked >= 0 && mayBeConfirmed(faults[blocked].Cause):
			f.Remedy, f.Case = "do not rebuild the server, because it may have the only copy of confirmed commits (see not_healed)", 0
		case stuck && h.Env.Policy.AutoFlashback:
			f.Remedy, f.Case = "wait for auto_flashback. Only if not_healed says that it cannot undo them, "+f.Remedy, 0
		case f.Code == snapshot.CodeNotJoined && blocked < 0 && p != nil && p.due:
			f.Remedy, f.Cause = "wait: Lockstep repairs the server, or reports why it cannot", "too_early"
		}
	}
}

// mayBeConfirmed reports whether a refusal protects transactions that a client may have seen committed.
func mayBeConfirmed(code string) bool {
	return code == evidence.CodeConfirmed || code == evidence.CodeModified
}

// remedy returns the manual steps, and the code whose offers complete them.
func remedy(server, obstacle string, r operation.Refusal) (steps, cause string) {
	switch {
	case obstacle == whilePaused:
		return "when the reason for the pause is over, lockstepctl resume", "paused"
	case obstacle == inMaintenance:
		return "when the work is done, " + report.CommandLine("maintenance clear", server), "maintenance"
	case obstacle == diskIsFull:
		return "free disk space on " + server + ", and the monitor tries again", topology.CodeDiskFull
	case r.Code == topology.CodeCannotOperate, len(report.Lookup(r.Code).Offers) > 0:
		return r.Remedy, r.Code
	}
	return cmp.Or(r.Remedy, "remove the cause") + ", and the monitor tries again", ""
}

// describeFailure leaves out the remedy of the first refusal, which the fault gives separately.
func describeFailure(err error) string {
	refused, ok := err.(*operation.RefusedError) //nolint:errorlint // a wrapping error has more to say
	if !ok {
		return err.Error()
	}
	bare := operation.RefusedError{Kind: refused.Kind, Refusals: slices.Clone(refused.Refusals)}
	bare.Refusals[0].Remedy = ""
	return bare.Error()
}
