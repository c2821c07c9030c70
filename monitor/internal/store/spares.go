package store

import (
	"encoding/json"
	"maps"
)

// Spares is all that is stored about the number of monitors. There is no roster, because daemons come and go with their hosts.
type Spares struct {
	// Had is true if the cluster has had several monitors that can fail over, and no operator has accepted their loss since.
	Had bool `json:"had,omitempty"`
	// Lost is true once the loss has become a warning, so that a restart of the last monitor does not end that warning.
	Lost bool `json:"lost,omitempty"`
}

// SparesRow stores Spares. It is not part of State, which decisions read.
type SparesRow struct{ Row[Spares] }

// Set changes the row, if the value is new. Like an incident, it waits for a server into which a backup is being loaded.
func (r *SparesRow) Set(v Spares) {
	if v != r.value {
		loading := maps.Clone(r.st.restores.emptiedAt)
		r.set(v)
		r.st.restores.emptiedAt = loading
	}
}

// expectsNoSpares reports whether a copy can cause no false warning. The write that records a new primary brings it up to date.
func expectsNoSpares(held string) bool {
	var v Spares
	return json.Unmarshal([]byte(held), &v) != nil || !v.Had
}
