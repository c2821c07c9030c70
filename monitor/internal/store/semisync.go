package store

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// SemiSync is the primary side of semi-sync as last seen on a writable primary. A primary that restarts has the
// settings of my.cnf instead, often off, and would then acknowledge commits that no replica has.
type SemiSync struct {
	Settings topology.SemiSync
	// beforeRecovery are the settings that lockstepctl recover has suspended. They last until a primary has semi-sync on.
	beforeRecovery topology.SemiSync
	server         string
	// boot is the server's run as read on the connection session. If another monitor saw the settings, session is
	// zero and recorded is when that monitor recorded them.
	boot     evidence.Boot
	recorded time.Duration
	session  uint64
}

// Observed returns the settings unless they are only presumed. A presumption may add protection, and proves nothing.
func (s SemiSync) Observed() topology.SemiSync {
	if s.server == "" {
		return topology.SemiSync{}
	}
	return s.Settings
}

// LostBy reports whether a primary has lost the settings in a restart. A change on a running server is an
// operator's decision and is not a loss.
func (s SemiSync) LostBy(p *topology.Server, session uint64) bool {
	switch {
	case !p.SemiSync.Known || p.SemiSync.PrimaryOn || !s.Settings.PrimaryOn:
		return false
	case s.server != p.Name:
		return true
	case s.session == 0:
		// Uptime is too coarse to order a start and a record within seconds. Assuming a restart keeps the protection.
		return !evidence.BootOf(p).RanAtRecord(s.recorded)
	}
	return s.session != session || s.boot != evidence.BootOf(p)
}

// PredatesPromotionOf reports whether the primary has not been seen with semi-sync on since it was promoted.
func (s SemiSync) PredatesPromotionOf(p *topology.Server) bool { return s.server != p.Name }

// Suspended reports whether a monitor has left semi-sync off on the primary for lack of replicas. Either the row "alone" permits
// that, or the policy does and the recorded settings are still those of the primary that a failover has replaced.
func (s *State) Suspended(p *topology.Server, policy *operation.Policy) bool {
	byPolicy := policy.NoAcknowledger == operation.NoAcknowledgerAsync && s.SemiSync.PredatesPromotionOf(p)
	return s.lacksSemiSync(p) && !policy.LeaveSemiSync && (byPolicy || s.Alone.Permits(p.Name))
}

// WentAlone reports whether a monitor, and not an operator, has turned semi-sync off. It may have lost the permission since.
func (s *State) WentAlone(p *topology.Server) bool {
	return s.lacksSemiSync(p) && s.Alone.Names(p.Name)
}

func (s *State) lacksSemiSync(p *topology.Server) bool {
	return p.SemiSync.Known && !p.SemiSync.PrimaryOn && s.SemiSync.Settings.PrimaryOn
}

// SuspendedByRecovery returns the settings that a primary is to get back once it has enough replicas.
func (s SemiSync) SuspendedByRecovery(p *topology.Server, policy *operation.Policy) (wanted topology.SemiSync, suspended bool) {
	return s.beforeRecovery, s.beforeRecovery.PrimaryOn && !p.SemiSync.PrimaryOn && !policy.LeaveSemiSync
}

// semiSyncRow stores State.SemiSync.
type semiSyncRow struct{ single[statetable.SemiSync] }

func (r *semiSyncRow) apply(v statetable.SemiSync, at time.Duration) {
	r.st.state.SemiSync = SemiSync{Settings: v.Settings(), server: v.Server, recorded: at}
	r.keepSuspension()
}

func (r *semiSyncRow) keepSuspension() {
	if r.value.Suspended {
		r.st.state.SemiSync.beforeRecovery = r.value.Wanted()
	}
}

func sameSemiSync(a, b statetable.SemiSync) bool {
	a.Server = b.Server
	return a == b
}

// presume stands in for the record if the primary has stopped taking writes before any monitor recorded it.
func (r *semiSyncRow) presume(s *snapshot.Snapshot) {
	state := &r.st.state
	p, _ := s.Current()
	if p != nil && !p.Writable() && state.Primary == "" && !state.SemiSync.Settings.Known && !r.st.env.Policy.LeaveSemiSync {
		state.SemiSync.Settings = evidence.PresumedSemiSync(s.Servers, p)
	}
}

// reclaim corrects the record of a monitor that does not read the row "alone", and has taken the suspension for an operator's choice.
func (r *semiSyncRow) reclaim(p *topology.Server) {
	wanted := r.value
	wanted.On = true
	mistaken := !r.value.On && !r.value.Suspended && r.value.Server == p.Name && wanted.Settings().Waits()
	if mistaken && r.st.state.Alone.Permits(p.Name) && !r.st.Async.MayBeChosen() && !r.st.env.Policy.LeaveSemiSync {
		r.set(wanted)
	}
}

func (r *semiSyncRow) record(p *topology.Server, session uint64) {
	r.reclaim(p)
	offForNow := r.st.state.SemiSync.LostBy(p, session) || r.st.state.WentAlone(p)
	if !p.SemiSync.Known || r.st.env.Policy.LeaveSemiSync || !p.Writable() || offForNow {
		return
	}
	before := statetable.SemiSyncOf(r.st.state.SemiSync.server, r.st.state.SemiSync.Settings)
	now := statetable.SemiSyncOf(p.Name, p.SemiSync)
	r.st.state.SemiSync = SemiSync{Settings: p.SemiSync, server: p.Name, boot: evidence.BootOf(p), session: session}
	if before != now && (before.On || now.On) {
		r.write(now)
	}
	r.keepSuspension()
}
