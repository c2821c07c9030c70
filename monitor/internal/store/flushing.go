package store

import (
	"maps"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// flushing is how a server flushed while it was the writable primary. What a crash has cost it depends on that, and
// not on the settings that it shows after its restart.
type flushing struct {
	SyncBinlog bool                `json:"sync_binlog"`
	FlushLog   topology.FlushLevel `json:"flush_log"`
}

// recordFlushing keeps the entry of a former primary until it replicates.
func (st *Store) recordFlushing(s *snapshot.Snapshot, primary *topology.Server) {
	next := map[string]flushing{}
	for name, f := range st.flushing {
		if sv := s.Server(name); sv != nil && (!sv.Up() || len(sv.Replication) == 0) {
			next[name] = f
		}
	}
	if d := primary.Durability; d.SyncBinlog != topology.Unknown {
		next[primary.Name] = flushing{d.SyncBinlog == topology.Yes, d.FlushLog}
	}
	if !maps.Equal(next, st.flushing) {
		st.flushing = next
		st.set(rowFlushing, next)
	}
}

// durability gives a primary that has stopped taking writes the settings with which it took them.
func (st *Store) durability(sv *topology.Server) topology.Durability {
	d := sv.Durability
	if f, ok := st.flushing[sv.Name]; ok && sv.ReadOnly == topology.Yes && len(sv.Replication) == 0 {
		d.SyncBinlog, d.FlushLog = topology.TriOf(f.SyncBinlog), f.FlushLog
	}
	return d
}
