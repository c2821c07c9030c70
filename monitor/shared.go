package monitor

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// blocked says why no automatic failover may start because of the last one.
func (m *Monitor) blocked(now time.Duration) string {
	f, block := m.store.State().Failover, m.env.Policy.FailoverBlock
	if m.store.State().FailoverAt == 0 || f.Acknowledged || block < 0 || now >= m.store.State().FailoverAt+block {
		return ""
	}
	return fmt.Sprintf("there was a failover from %s to %s %v ago; automatic failover is blocked for another %v: acknowledge it with lockstepctl call ack",
		f.From, f.To, (now - m.store.State().FailoverAt).Round(time.Second), (m.store.State().FailoverAt + block - now).Round(time.Second))
}

// setShared changes what all monitors have to know.
func (m *Monitor) setShared(h *hands, c Command) (Reply, error) {
	if m.store.Unknown(h.s) {
		return Reply{}, fmt.Errorf("%w: the state table has not been read yet, so this setting could be lost; try again", ErrBusy)
	}
	switch c.Action {
	case ActAcknowledge:
		m.brake.release(m.cluster)
		if !m.store.Acknowledge() {
			return Reply{Text: "there is no failover to acknowledge"}, nil
		}
		return Reply{Text: fmt.Sprintf("the failover from %s to %s is acknowledged; automatic failover is not blocked by it any more", m.store.State().Failover.From, m.store.State().Failover.To)}, nil
	case ActPause, ActResume:
		on := c.Action == ActPause
		m.store.SetPaused(on)
		return Reply{Text: map[bool]string{true: "automatic operations are paused", false: "automatic operations go on"}[on]}, nil
	}
	i := snapshot.Index(h.s.Servers, c.Server)
	if i < 0 {
		return Reply{}, fmt.Errorf("%w: there is no server %q", ErrInvalid, c.Server)
	}
	row := m.store.State().Overrides[c.Server]
	flag := func() (*bool, error) {
		switch c.Value {
		case "":
			return nil, nil
		case "on", "off":
			on := c.Value == "on"
			return &on, nil
		}
		return nil, fmt.Errorf("%w: %s %q: it must be on, off or empty", ErrInvalid, c.Action, c.Value)
	}
	var err error
	switch c.Action {
	case ActMaintenance:
		if i == snapshot.Index(h.s.Servers, m.publisher.Primary().Current) && c.Value == "on" && !c.Force {
			return Reply{}, &operation.RefusedError{Kind: "maintenance", Refusals: []operation.Refusal{{Code: "is_primary", Force: true,
				Text: c.Server + " is the primary: in maintenance it would not be replaced when it fails", Remedy: "switch over first"}}}
		}
		row.Maintenance, err = flag()
	case ActDrain:
		row.Drain, err = flag()
	default:
		switch p := topology.Promotion(c.Value); p {
		case "", topology.Prefer, topology.Neutral, topology.MustNot:
			row.Promotion = c.Value
		default:
			err = fmt.Errorf("%w: promotion %q: it must be prefer, neutral, must_not or empty", ErrInvalid, c.Value)
		}
	}
	if err != nil {
		return Reply{}, err
	}
	m.store.SetOverride(c.Server, row)
	value := c.Value
	if value == "" {
		value = "as configured"
	}
	return Reply{Text: fmt.Sprintf("%s of %s is %s", c.Action, c.Server, value)}, nil
}

func (m *Monitor) writeState(ctx context.Context, h *hands) { m.persist(ctx, h.Executor) }

func (m *Monitor) persist(ctx context.Context, x *executor.Executor) {
	if !m.foreground() {
		m.store.Write(ctx, x, m.timing.Interval/4)
	}
}
