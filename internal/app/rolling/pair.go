package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

func (v view) semiSyncOn() bool {
	semiSync := v.server(v.Primary.Name).SemiSync
	return semiSync != nil && semiSync.Primary
}

func (v view) suspended() bool {
	return slices.ContainsFunc(v.Faults, func(f monitor.FaultView) bool { return f.Code == evidence.CodeSuspended })
}

// InSemiSyncPair reports whether a server is one of two that acknowledge each other's commits, or are about to again.
func InSemiSyncPair(of monitor.View, server string) bool {
	v, partner := view{of}, of.Operations.Partner
	return v.Primary != nil && partner != "" && (server == partner || server == v.Primary.Name) && (v.semiSyncOn() || v.suspended())
}

// stillAlone is why a pair has not become lossless again, although its replica is in service.
func (v view) stillAlone() string {
	if name := v.Operations.Partner; name != "" && v.suspended() && !has(v.server(name), topology.LabelMaintenance) {
		return fmt.Sprintf("%s still confirms commits without %s (%s)", v.Primary.Name, name, evidence.CodeSuspended)
	}
	return ""
}

// awaitedBy is why commits would hang without the replica of a pair.
func (v view) awaitedBy(name string) string {
	if name == v.Operations.Partner && v.semiSyncOn() {
		return fmt.Sprintf("the commits of %s still wait for %s", v.Primary.Name, name)
	}
	return ""
}

// stayInService returns the current server, for which the program has not run, because the monitor does not go on without it.
func (r *Run) stayInService(ctx context.Context, cause error) error {
	p := r.progress
	cause = fmt.Errorf("%w, so the program was not run for it; the monitor's log says why semi-sync was kept on", cause)
	_, err := r.release(ctx, monitor.ActMaintenance, topology.LabelMaintenance)
	if err == nil && !p.WasDrained {
		_, err = r.release(ctx, monitor.ActDrain, topology.LabelDrained)
	}
	if err == nil {
		p.Current = ""
	}
	return errors.Join(cause, cmp.Or(err, r.journal.save(p)))
}
