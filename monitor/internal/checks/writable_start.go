package checks

import (
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// startsWritable reports whether a server is known to start writable. The server shows that only until the first SET GLOBAL.
func (c *Settings) startsWritable(servers []topology.Server, name string) bool {
	i := snapshot.Index(servers, name)
	return i >= 0 && servers[i].StartedWritable || topology.OpenFromStart(c.known[name])
}

// reportWritableStarts names the servers that a monitor has seen start writable. A persisted value has a fault of its own.
func (c *Settings) reportWritableStarts(s *snapshot.Snapshot, r *Report) {
	for i := range s.Servers {
		if sv := &s.Servers[i]; sv.StartedWritable && c.known[sv.Name][topology.ReadOnlyOrigin] != topology.OriginPersistedOff {
			r.Notes = append(r.Notes, report.WritableStartText+sv.Name+" was writable after its last start. What clients write to it "+
				"directly before a monitor sets it read-only is lost. Add read_only=1 to its my.cnf; this note ends with its next start")
		}
	}
}
