package store

import (
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// UncheckedRow lists the former primaries whose tables the monitor could not see after their restart.
type UncheckedRow struct {
	single[[]string]
	noted []string
}

// Note notes a server for Record.
func (r *UncheckedRow) Note(server string) { r.noted = append(r.noted, server) }

// Record records what has been noted, and reports whether there was anything. The table must have been read.
func (r *UncheckedRow) Record() bool {
	if len(r.noted) == 0 {
		return false
	}
	r.set(slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.value, r.noted)))))
	r.noted = nil
	return true
}

// Forget ends the fault of a server whose tables have been replaced, or vouched for.
func (r *UncheckedRow) Forget(server string) {
	if i := slices.Index(r.value, server); i >= 0 {
		r.set(slices.Delete(slices.Clone(r.value), i, i+1))
	}
}

// Acknowledge ends the faults, and returns their texts.
func (r *UncheckedRow) Acknowledge() (texts []string) {
	for _, f := range r.faults() {
		texts = append(texts, f.Text)
	}
	if len(r.value) > 0 {
		r.set(nil)
	}
	return texts
}

// faults belong to the cluster: a fault of the server would keep lockstepctl wait replica of every release waiting.
func (r *UncheckedRow) faults() (out []snapshot.Fault) {
	for _, server := range r.value {
		if slices.Contains(r.st.env.Servers, server) {
			out = append(out, snapshot.Fault{Code: "tables_unchecked",
				Text: server + " was not checked after its restart, because the monitor's account cannot see all tables: " +
					"its MyISAM and other non-transactional tables, if it has any, may differ from those of the other servers",
				Remedy: "compare such tables (CHECKSUM TABLE) and run lockstepctl ack, or rebuild it; " +
					"lockstepctl prepare --apply grants what the check needs"})
		}
	}
	return out
}
