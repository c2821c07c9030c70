package store

import (
	"encoding/json"
	"time"
)

// Handoff is the primary that a primary monitor advertised when it stopped. It lets the next one advertise that server at once.
type Handoff struct {
	// Server is "" for none.
	Server string
	// At is when it was recorded. Settle is the settling time of the monitor that did so.
	At, Settle time.Duration
}

type storedHandoff struct {
	Server   string `json:"server"`
	SettleMS int64  `json:"settle_ms"`
}

// HandoffRow stores State.Handoff.
type HandoffRow struct{ single[storedHandoff] }

func (r *HandoffRow) apply(v storedHandoff, at time.Duration) {
	r.st.state.Handoff = Handoff{v.Server, at, time.Duration(v.SettleMS) * time.Millisecond}
}

// namesNoServer reports whether a copy has no handoff to clear. It need not get one: a handoff helps only while the primary
// answers, and the primary's own copy has it.
func namesNoServer(held string) bool {
	var v storedHandoff
	return json.Unmarshal([]byte(held), &v) != nil || v.Server == ""
}

// Record records that this monitor stops while it advertises a server. With silent_primary_delay that proves
// nothing: the next monitor may replace a live primary before it has settled.
func (r *HandoffRow) Record(server string) {
	if r.st.env.Policy.SilentPrimaryDelay > 0 {
		return
	}
	r.write(storedHandoff{server, r.st.env.Timing.Settle.Milliseconds()})
}

// clear removes a record that has served its purpose, so that a clock that is set back cannot revive it.
func (r *HandoffRow) clear() {
	if r.st.state.Handoff.Server != "" {
		r.st.state.Handoff = Handoff{}
		r.write(storedHandoff{})
	}
}
