package store

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Rebuild is the progress of a rebuild. Until it is over, no monitor uses the server.
type Rebuild struct {
	Donor     string           `json:"donor"`
	Method    operation.Method `json:"method"`
	Phase     operation.Phase  `json:"phase"`
	Position  string           `json:"position,omitempty"`
	Operation string           `json:"operation"`
	Delay     uint64           `json:"delay,omitempty"`
	// Flashback is set if the row is that of a flashback.
	Flashback operation.FlashbackMark `json:"flashback,omitzero"`
	// Readded is true if the server was removed and added since. Its data may have been replaced meanwhile.
	Readded bool `json:"readded,omitempty"`
}

// reason says why a server is left out.
func (r Rebuild) reason() string {
	switch {
	case r.Resumable():
		return "its transactions are being undone, and its rows have not been compared with the primary's"
	case r.Flashback.Stage != operation.StageNone:
		return "its flashback has failed, and it needs a rebuild"
	case r.Readded:
		return "it was removed while its rebuild was unfinished, and needs a rebuild"
	}
	switch r.Phase {
	case operation.Copying:
		return "it is about to be rebuilt from " + r.Donor
	case operation.Replacing:
		return "its data is being replaced by that of " + r.Donor
	case operation.Copied:
		return "it has the data of " + r.Donor + ", and does not replicate yet"
	case operation.Over:
	}
	return ""
}

// Begun returns where an unfinished rebuild can continue.
func (r Rebuild) Begun() operation.Begun {
	b := operation.Begun{Donor: r.Donor, Phase: r.Phase, Delay: r.Delay}
	var err error
	if strings.Contains(r.Position, ":") {
		var set gtid.Set
		set, err = gtid.ParseSet(r.Position)
		b.Position = gtid.PositionOfSet(set)
	} else {
		b.Position, err = gtid.ParsePosition(r.Position)
	}
	if err != nil && b.Phase == operation.Copied {
		b.Phase = operation.Replacing // without a position the data must be copied again
	}
	return b
}

// MemberRebuilds are the rebuilds of this monitor's servers. The row of a removed one stays, because another
// monitor may still have that server.
func (st *Store) MemberRebuilds() map[string]Rebuild {
	rows := maps.Clone(st.state.Rebuilds)
	maps.DeleteFunc(rows, func(target string, _ Rebuild) bool { return !slices.Contains(st.env.Servers, target) })
	return rows
}

// SetRebuild records the progress of a rebuild.
func (st *Store) SetRebuild(target string, r Rebuild) {
	if st.state.Rebuilds[target] != r {
		st.state.Rebuilds[target] = r
		st.set(rowRebuild+target, r)
	}
}

// EndRebuild records that a rebuild is over.
func (st *Store) EndRebuild(target string) {
	if r := st.state.Rebuilds[target]; r.Phase != operation.Over {
		r.Phase, r.Position, r.Flashback, r.Readded = operation.Over, "", operation.FlashbackMark{}, false
		st.SetRebuild(target, r)
	}
}

// RebuildRecordedAt returns when the row of a rebuild was last set.
func (st *Store) RebuildRecordedAt(target string) time.Duration { return st.rows[rowRebuild+target].at }
