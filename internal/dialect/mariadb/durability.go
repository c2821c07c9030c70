package mariadb

import (
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// RoleStatement shows init_rpl_role, which has no variable. The answer holds until the server restarts: see Truncates.
const RoleStatement = "SHOW GLOBAL STATUS LIKE 'Rpl_status'"

// relaxedSyncBinlog is serversql.RelaxedSyncBinlog, whose package imports this one. The value is frozen.
const relaxedSyncBinlog = "1000000001"

// ParseDurability reads the probe's columns sync_binlog and flush_log, which both flavors have.
func ParseDurability(row sqlrows.Row, truncates topology.Tri) topology.Durability {
	d := topology.Durability{FlushLog: topology.FlushLevel(row.String("flush_log")), Truncates: truncates}
	if every := row.String("sync_binlog"); every != "" {
		d.SyncBinlog, d.Relaxed = topology.TriOf(every == "1"), every == relaxedSyncBinlog
	}
	return d
}

// TruncatesByRole reports whether init_rpl_role=SLAVE is what makes crash recovery truncate the binary log
// (MDEV-33465). From 10.6 until then it was rpl_semi_sync_slave_enabled.
func TruncatesByRole(v topology.Version) bool {
	firstPatch := map[[2]int]int{{10, 6}: 19, {10, 11}: 9, {11, 1}: 6, {11, 2}: 5, {11, 4}: 3}
	if patch, ok := firstPatch[[2]int{v.Major, v.Minor}]; ok {
		return v.Patch >= patch
	}
	return v.AtLeast(11, 5, 2)
}

// Truncates is topology.Durability.Truncates. role is the value that RoleStatement shows, "" if it was not asked.
func Truncates(s topology.Server, role string) topology.Tri {
	switch {
	case !s.Version.AtLeast(10, 6, 0):
		return topology.No
	case TruncatesByRole(s.Version) && role != "":
		// A server that starts as SLAVE moves between several states, none of which leads to this one.
		return topology.TriOf(role != "AUTH_MASTER")
	case !TruncatesByRole(s.Version) && s.SemiSync.ReplicaOn:
		return topology.Yes
	}
	return topology.Unknown // the variable may have been on at startup
}
