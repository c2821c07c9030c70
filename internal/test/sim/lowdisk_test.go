package sim

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor"
)

// fillingDisk is a fleet in which one server has 1% of its disk free.
type fillingDisk struct {
	*instance
	low *string
}

func (f fillingDisk) Look(ctx context.Context, server, sql string) ([]sqlrows.Table, error) {
	if !strings.Contains(sql, "DISKS") {
		return f.instance.Look(ctx, server, sql)
	}
	free := "50"
	if server == *f.low {
		free = "1"
	}
	return []sqlrows.Table{
		{Columns: []string{"datadir"}, Rows: [][]*string{{new("/data")}}},
		{Columns: []string{"Path", "Total", "Available"}, Rows: [][]*string{{new("/"), new("100"), &free}}},
	}, nil
}

func TestLowDiskSwitchoverRepeatsWithoutACooldown(t *testing.T) {
	t.Parallel()
	low := ""
	c := settledWith(t, 1, func(m *instance, cfg *monitor.Config) []monitor.Option {
		cfg.Policy.MinFreeDisk, cfg.Policy.SwitchoverOnLowDisk = 10, true
		return []monitor.Option{withFleet(fillingDisk{m, &low})}
	})
	for n := 1; n <= 2; n++ {
		low = c.check.published.name
		c.w.run(c.w.now + time.Minute)
		require.NotEqual(t, low, c.check.published.name)
		require.Len(t, c.leader().Operations(), n)
	}
}
