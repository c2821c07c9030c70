package serversql

import (
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// Without a GTID index, a source finds the position of a replica that connects by reading the binary log file that has
// the position from its start. Semi-sync commits wait meanwhile.

const (
	// MaxUnindexedBinlog is the size in bytes from which a binary log without an index is rotated.
	MaxUnindexedBinlog = 64 << 20
	// RotateBinlog starts a new file. It is not logged, so it is no errant transaction on a replica.
	RotateBinlog = "FLUSH LOCAL BINARY LOGS"

	// bytesPerMillisecond is 125 MB/s, the basic rate of common cloud volumes.
	bytesPerMillisecond = 125_000
	negligible          = 100 * time.Millisecond
)

// HasGTIDIndex reports whether a server with the given global variables has a GTID index.
func HasGTIDIndex(s *topology.Server, variables map[string]string) bool {
	return s.Flavor == topology.MariaDB && s.Version.AtLeast(11, 4, 0) && variables["binlog_gtid_index"] != "OFF"
}

// GTIDSearchTime estimates the search of a file that is not cached. It is zero for a small file.
func GTIDSearchTime(size int64) time.Duration {
	return (time.Duration(size/bytesPerMillisecond) * time.Millisecond).Truncate(negligible)
}

// MayRotateBinlog reports whether RotateBinlog is harmless now. A server that cannot create the next file turns logging off or aborts,
// and a backup or a flashback may rely on the current file.
func MayRotateBinlog(s *topology.Server) bool {
	short := s.NoSpace || s.LowDisk != ""
	inUse := s.Locked || s.Activity.Backup || s.Rebuilding != ""
	return !short && !inUse && !s.Powerless
}
