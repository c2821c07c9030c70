package workload

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// DumpThreads lists the connections that read a server's binary log.
const DumpThreads = "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"

// ReadersPreventReset reports whether a server refuses RESET MASTER, with error 4243, while it has a dump thread.
func ReadersPreventReset(s *topology.Server) bool {
	return s.Flavor == topology.MariaDB && s.Version.AtLeast(12, 3, 0)
}

// ReadersStatement is the query for OutsideReaders. It leaves out the monitors, which read only briefly.
func ReadersStatement(s *topology.Server) string {
	return DumpThreads + " AND USER<>SUBSTRING_INDEX(USER(),'@',1);" + serversql.ShowReplicaHosts(*s)
}

// OutsideReaders describes the readers of a binary log that are not configured servers.
func OutsideReaders(answer []sqlrows.Table, configured []topology.Server) (readers []string) {
	if len(answer) < 2 {
		return nil
	}
	threads, registered := Clients(answer[:1]), serversql.ParseReplicaHosts(&answer[1])
	// A configured server that this monitor has never seen must not hide the others.
	seen := slices.DeleteFunc(slices.Clone(configured), func(s topology.Server) bool { return !s.EverSeen })
	for _, r := range serversql.UnconfiguredReplicas(registered, seen) {
		readers = append(readers, "the replica with "+r.String())
	}
	// Nothing shows which of the threads belong to the replicas.
	if n := len(threads) - len(registered); n > 0 {
		readers = append(readers, fmt.Sprintf("%d of its %d Binlog Dump connections, such as that of mariadb-binlog", n, len(threads)))
	}
	return readers
}
