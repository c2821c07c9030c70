package store

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// byFlashback is the method in the row of a flashback. Older monitors take that row for an unfinished rebuild.
const byFlashback = operation.Method(operation.Flashback)

// MarkFlashback records the progress of a flashback.
func (st *Store) MarkFlashback(server, primary, id string, m operation.FlashbackMark) {
	if m.Stage == operation.StageNone {
		st.EndRebuild(server)
		return
	}
	st.SetRebuild(server, Rebuild{Donor: primary, Method: byFlashback, Phase: operation.Replacing, Operation: id, Flashback: m})
}

// SpreadMark has write store the mark of a flashback, and returns what is missing; "" for nothing. Before anything is undone,
// the server itself and a majority must have it: a monitor can then neither see that server nor act without finding the mark.
func (st *Store) SpreadMark(s *snapshot.Snapshot, server string, write func()) string {
	st.RetryWrite()
	if st.state.Rebuilds[server].Flashback.Stage != operation.StageUndoing {
		write()
		return st.Unwritten(s, server)
	}
	st.marking = server
	defer func() { st.marking = "" }()
	write()
	lacking := slices.DeleteFunc(slices.Clone(st.env.Servers), func(name string) bool { return !st.stale[name] })
	if why := st.Unwritten(s, ""); why != "" || !st.stale[server] && 2*len(lacking) < len(st.env.Servers) {
		return why
	}
	return "it must be on " + server + " and on a majority of the servers, and cannot be written to " + strings.Join(lacking, ", ")
}

// Resumable reports whether the row is that of a flashback that can still succeed.
func (r Rebuild) Resumable() bool {
	return r.Flashback.Stage == operation.StageUndoing || r.Flashback.Stage == operation.StageComparing
}

// Outdated reports whether a monitor that does not lead must read the table before it uses new probes. A flashback
// can take less than readInterval, and its server must not be read from when it begins to replicate.
func (st *Store) Outdated(previous, probes []topology.Server) bool {
	for i := range probes {
		joined := len(probes[i].Replication) > 0 && (i >= len(previous) || len(previous[i].Replication) == 0)
		if probes[i].Up() && (joined || st.state.Rebuilds[probes[i].Name].Resumable()) {
			return true
		}
	}
	return false
}

// Confirmation is what was last proven about the transactions that only a former primary has.
type Confirmation struct {
	// Unconfirmed is the fingerprint of a history in which no client was told of any.
	Unconfirmed string `json:"unconfirmed,omitempty"`
	// Confirmed is true if the server may have confirmed some, which a restart would hide.
	Confirmed bool          `json:"confirmed,omitempty"`
	At        time.Duration `json:"-"`
}

// Confirmation returns what was proven since the failover that deposed a server.
func (s *State) Confirmation(server string) Confirmation {
	if c := s.Confirmations[server]; c.At >= s.Deposed[server].At {
		return c
	}
	return Confirmation{}
}

// Released reports whether a flashback has ended the waits of all transactions that only a server has, and confirmed none.
func (s *State) Released(sv *topology.Server) bool {
	proven := s.Confirmation(sv.Name).Unconfirmed
	return proven != "" && proven == operation.Fingerprint(sv.BinlogState)
}

// SetConfirmation records a proof.
func (st *Store) SetConfirmation(server string, c Confirmation) {
	if old := st.state.Confirmation(server); old.Unconfirmed != c.Unconfirmed || old.Confirmed != c.Confirmed {
		c.At = st.env.Clock.Now()
		st.state.Confirmations[server] = c
		st.set(rowConfirmation+server, c)
	}
}

// lossless reports whether the successor of a failover has every commit that the former primary confirmed.
func (st *Store) lossless(from *topology.Server, p operation.Plan) bool {
	policy, semiSync := &st.env.Policy, from.SemiSync
	if !semiSync.Known && policy.NoAcknowledger != operation.NoAcknowledgerAsync {
		semiSync = st.state.SemiSync.Settings
	}
	return semiSync.Weakness() == "" && len(p.Overrides) == 0 && policy.RelayLog != operation.RelayLogProceed
}

// revokeProofs follows a promotion that may have lost commits: an earlier primary can now have their only copy.
func (st *Store) revokeProofs(p operation.Plan) {
	if lossy := p.Lossy || p.Kind == operation.Failover && !st.state.Deposed[p.From].Lossless; !lossy || !st.env.Policy.Heals() {
		return
	}
	for _, name := range st.env.Servers {
		if _, deposed := st.state.Deposed[name]; deposed && name != p.From {
			st.SetConfirmation(name, Confirmation{Confirmed: true})
		}
	}
}
