package prepare

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

// blockers names what will still prevent a failover after the steps and the restarts.
func (p *planner) blockers() {
	if p.StandbyOf != "" {
		return
	}
	if p.primary.LogFilter != "" {
		p.manual("%s.", filteredLog(p.primary, "restart it and rebuild the replicas"))
	}
	prepared := slices.Clone(p.servers)
	for i := range prepared {
		s := &prepared[i]
		s.LogBin, s.LogReplicaWrites, s.GTIDMode, s.ReplicationKnown = topology.Yes, topology.Yes, "", true
	}
	var reasons []string
	for _, s := range p.below(p.primary, p.replicas()) {
		switch defects := topology.Unfit(prepared, p.graph, p.index(p.primary), p.index(s)); {
		case len(defects) > 0:
			reasons = append(reasons, fmt.Sprintf("%s: %s; %s.", s.Name, defects[0].Text, defects[0].Remedy))
		case s.delay() > 0:
			reasons = append(reasons, s.Name+": its replication is delayed; add a replica without a delay.")
		default:
			return
		}
	}
	if len(reasons) > 0 {
		p.manual("No replica can replace %s. %s", p.Primary, strings.Join(reasons, " "))
	}
}

func filteredLog(primary *Facts, then string) string {
	return fmt.Sprintf("%s does not log all databases (%s), so a failover would lose the others, and a switchover is refused. "+
		"Remove the filter from its my.cnf, then %s; or accept the loss by listing the option in may_differ",
		primary.Name, primary.LogFilter, then)
}

// readFilters notes the server's filters as a monitor would.
func (s *session) readFilters(ctx context.Context) error {
	f, mayDiffer := s.facts, s.cluster.cfg.Operations.MayDiffer
	settings, err := s.Settings(ctx, f.Flavor, f.dialect().BinlogProbe())
	f.Apply, f.LogFilter = settings.Apply(), serversql.LogFilter(settings.Values(), mayDiffer)
	return err
}
