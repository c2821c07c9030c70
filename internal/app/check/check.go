// Package check owns the advice of lockstepctl check: what the command asks the servers beyond a monitor's probes, and
// the warnings and notes that follow from the answers. Each file has one topic.
package check

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor"
)

// Advise returns the warnings and the notes about a cluster, of which v is a view. timeout bounds each topic.
func Advise(ctx context.Context, c config.Cluster, v monitor.View, timeout time.Duration) (warnings, notes []string, err error) {
	cfg, err := wiring.Config(c, "")
	if err != nil {
		return nil, nil, err
	}
	warnings = slices.Concat(lockoutWarnings(ctx, cfg, timeout), connectionWarnings(ctx, cfg, v.Monitors, timeout))
	notes = slices.Concat(writableAdvice(cfg), healingAdvice(ctx, cfg, timeout), trustAdvice(ctx, c, cfg, timeout),
		bypassAdvice(ctx, cfg, timeout), retentionAdvice(ctx, cfg, timeout), untestedVersions(v.Servers))
	return warnings, notes, nil
}

func untestedVersions(servers []monitor.ServerView) []string {
	var reported []string
	for _, s := range servers {
		reported = append(reported, s.Version)
	}
	return serversql.UntestedVersions(reported...)
}

// askEach connects to all servers at once, and calls ask for each that accepts the connection. The others have a fault already.
func askEach(ctx context.Context, cfg monitor.Config, timeout time.Duration, ask func(ctx context.Context, i int, conn *inspect.Conn)) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	task.Each(ctx, len(cfg.Servers), func(i int) {
		if conn, err := inspect.Open(ctx, inspect.LoginOf(cfg.Servers[i])); err == nil {
			defer conn.Close()
			ask(ctx, i, conn)
		}
	})
}
