package monitor

import (
	"cmp"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/seam"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
)

func init() {
	seam.Replace = func(monitor any, with seam.StandIns) {
		if m, ok := monitor.(*Monitor); ok {
			m.replace(with)
		}
	}
}

func (m *Monitor) replace(with seam.StandIns) {
	m.clock, m.rng = cmp.Or(with.Clock, m.clock), cmp.Or(with.Rand, m.rng)
	if with.Fleet != nil {
		m.fleet = func(derived, seam.Clock) (seam.Fleet, error) { return with.Fleet, nil }
		m.doubts.host = nil
		m.resizable = !executor.NewFleet(with.Fleet).Lacks(ability.Resize)
	}
}
