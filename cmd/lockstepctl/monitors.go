package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/monitor"
)

// monitorLine is the JSON form of a line of list monitors.
type monitorLine struct {
	Cluster string `json:"cluster"`
	monitor.PeerView
}

func listMonitorsCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use: "monitors", Short: "List the running monitors of each cluster", Args: a.clusterArgument,
		Long: "List the monitors that are connected to the servers. An older Lockstep or a MaxScale appears\n" +
			"only while it holds the locks, and a passive monitor only when you ask that monitor itself.",
		RunE: a.runE(func(ctx context.Context, _ []string) (answer, error) {
			if src, err := a.source(); err != nil {
				return answer{}, err
			} else if d, ok := src.(*direct); ok {
				d.peers = true
			}
			views, err := a.views(ctx)
			lines := []monitorLine{}
			for _, v := range views {
				for _, m := range v.Monitors {
					if !a.direct || !m.Self { // with --direct, that is this command
						lines = append(lines, monitorLine{v.Cluster, m})
					}
				}
			}
			return answer{data: lines, text: func(p *page) { listMonitors(p, lines) }}, err
		}),
	}
}

func listMonitors(p *page, lines []monitorLine) {
	var rows [][]string
	for _, m := range lines {
		role, failover := "secondary", "unknown"
		if m.Primary {
			role = "primary"
		} else if m.Passive {
			role = "passive"
		}
		if m.Announced {
			failover = yesNo(&m.AutoFailover)
		}
		rows = append(rows, []string{clean(m.Cluster), or(m.Name, "("+or(m.Kind, "unknown")+")"), role, failover, or(m.Host, "-"), or(m.Version, "-")})
	}
	p.table([]string{"Cluster", "Monitor", "Role", "Auto failover", "Host", "Version"}, rows)
}
