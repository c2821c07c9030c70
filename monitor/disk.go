package monitor

import (
	"context"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// leaveLowDisk starts a switchover away from a primary whose disk fills up, where
// that is wanted and there is a better server.
func (m *Monitor) leaveLowDisk(ctx context.Context, h *hands) {
	policy, now := m.env.Policy, h.Now()
	primary := snapshot.Index(h.s.Servers, m.publisher.Primary().Current)
	if !policy.SwitchoverOnLowDisk || primary < 0 || h.s.Servers[primary].LowDisk == "" || m.ops.current != nil || m.store.State().Paused || m.blocked(now) != "" || now < m.ops.retryAt {
		return
	}
	if m.ops.lowDiskMoved && now < m.ops.lowDiskMovedAt+max(policy.FailoverBlock, m.timing.Settle) {
		return
	}
	m.lookForLocks(ctx, h)
	m.checks.Binlogs.RefreshCandidates(ctx, h.Executor)
	m.lookAtPrimary(ctx, h)
	r := operation.Request{Kind: operation.Switchover, Automatic: true}
	plan, err := operation.PlanSwitchover(m.sight(h.s), policy, r)
	if err != nil {
		m.ops.retryAt = now + m.timing.Settle
		m.log.Warn().Str("event", "low_disk_switchover_refused").AnErr("error", err).Msg("the primary has little disk space, and cannot be switched over")
		return
	}
	plan.Reason = plan.From + ": " + h.s.Servers[primary].LowDisk + "; " + plan.Reason
	m.ops.lowDiskMoved, m.ops.lowDiskMovedAt = true, now
	m.beginNoted(ctx, h, plan, r)
}
