package check

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// retentionAdvice names the servers whose binary logs will fill their disks. Servers that do not answer have a fault already.
func retentionAdvice(ctx context.Context, cfg monitor.Config, timeout time.Duration) []string {
	servers := make([]inspect.Server, len(cfg.Servers))
	askEach(ctx, cfg, timeout, func(ctx context.Context, i int, conn *inspect.Conn) {
		if s, err := conn.Read(ctx, topology.Settings{Name: cfg.Servers[i].Name}); err == nil && s.LogBin == topology.Yes {
			servers[i] = s
		}
	})
	notes := []string{inspect.BinlogsKeptByReplicas(servers), inspect.UnlimitedBinlogs(servers)}
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" })
}
