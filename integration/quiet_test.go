package integration

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/publish"
)

// The secondary has no ports, so no switchover waits for it.
func TestSwitchoverIsNeitherCriticalNorAnAlarm(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	a := leader(t, configOf(c, named("a"), at(time.Second, 2*time.Second)))
	b := start(t, configOf(c, named("b"), at(time.Second, 2*time.Second)))
	healthy := func(primary string) {
		ok := func(v monitor.View) bool {
			return offers(primary)(v) && v.Health == monitor.HealthOK && len(v.Monitors) == 2
		}
		until(t, a, time.Minute, "a is healthy", ok)
		until(t, b, time.Minute, "b is healthy", ok)
	}
	healthy("s1")
	ctx, cancel := context.WithCancel(t.Context())
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer cancel()
	alarms := []string{publish.Outage, publish.ReplicaDown, publish.ReplicationStopped, publish.FaultRaised}
	for _, watch := range []func(context.Context, func(monitor.View)){a.Watch, b.Watch} {
		watchers.Go(func() {
			var d publish.Deriver
			watch(ctx, func(v monitor.View) {
				if shown := v.WithReport(); shown.Health == monitor.HealthCritical {
					t.Errorf("%s is critical: %v", v.Monitor.Name, shown.Diagnoses)
				}
				for _, e := range d.Next(v, nil) {
					if slices.Contains(alarms, e.Name) {
						t.Errorf("an alarm: %+v", e)
					}
				}
			})
		})
	}
	for _, to := range []string{"s2", "s3", "s1"} {
		accepted(t, a, monitor.Command{Action: monitor.ActSwitchover, Server: to})
		healthy(to)
	}
}
