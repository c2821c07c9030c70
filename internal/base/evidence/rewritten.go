package evidence

import (
	"errors"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const (
	// RecentBinlogs is how many of a primary's newest binary log files are searched for restarts: 8 GiB of full ones, or more.
	RecentBinlogs = (8 << 30) / serversql.MaxUnindexedBinlog
	// RecentRestarts is how many of those restarts are examined. Each costs a login on every server.
	RecentRestarts = 8
	// ComparisonLimit bounds all that. It must pass before a connection gives up on a silent server, which looks like no finding.
	ComparisonLimit = 30 * time.Second
)

// Logged is one server's copy of the first transaction that follows a position in its binary log.
type Logged struct {
	After gtid.Position
	ID    gtid.GTID
	// Began is the timestamp of its first statement, in seconds. A replica logs the timestamp that it has received.
	Began uint32
}

// ErrLogsForbidden means that the comparison is not possible with the configured accounts.
var ErrLogsForbidden = errors.New("neither the replication account nor the monitor's may read binary logs from this host")

// MayReuseGTIDs reports whether a crash can make a server give the GTID of a confirmed write to another one, and the
// binary logs can be compared for that.
func MayReuseGTIDs(s *topology.Server) bool {
	return s.Flavor == topology.MariaDB && !s.Durability.KeepsBinlogEnd() && !s.Durability.KeepsCommits()
}

// Reuses reports whether the primary's transaction l has the GTID of an earlier one, which a replica has logged.
// Both timestamps are from the primary's clock. A later one proves nothing: a filter may have removed the first statement.
func (l Logged) Reuses(replica Logged) bool {
	return l.ID == replica.ID && replica.Began != 0 && replica.Began < l.Began
}
