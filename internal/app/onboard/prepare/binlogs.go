package prepare

import (
	"strconv"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

// binlogLimits lists the settings that keep the search for a GTID short, and that let a replica expire its binary logs.
func binlogLimits(s *Facts) (list []setting) {
	if !serversql.HasGTIDIndex(&s.Server.Server, s.Variables) && s.number("max_binlog_size") >= serversql.MaxUnindexedBinlog {
		list = append(list, setting{"max_binlog_size", strconv.Itoa(serversql.MaxUnindexedBinlog)})
	}
	if s.Variables[inspect.ReplicasForPurge] != "" {
		list = append(list, setting{inspect.ReplicasForPurge, "0"})
	}
	return list
}

// afterUpgrade lists the settings that a server does not know yet. Its drop-in has them for later versions.
func afterUpgrade(s *Facts) []setting {
	if s.mySQL() || s.Variables[inspect.ReplicasForPurge] != "" {
		return nil
	}
	return []setting{{inspect.ReplicasForPurge, "0"}}
}

// explainRetention warns if the drop-ins make servers log all writes that would keep them for ever.
func (p *planner) explainRetention() {
	var logging []inspect.Server
	for _, s := range p.members {
		if s.LogBin != topology.Yes || s.LogReplicaWrites != topology.Yes {
			logging = append(logging, s.Server)
		}
	}
	if text := inspect.UnlimitedBinlogs(logging); text != "" {
		p.note("With the drop-in, a replica logs every write. But %s.", text)
	}
}
