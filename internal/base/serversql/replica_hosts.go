package serversql

import (
	"cmp"
	"fmt"
	"net"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// ReplicaHost is a replica as it registered with its source.
type ReplicaHost struct {
	ServerID uint64
	// Host is empty for a MySQL replica without report_host.
	Host, Port string
}

func (r ReplicaHost) String() string {
	if r.Host == "" {
		return fmt.Sprintf("server_id %d (port %s)", r.ServerID, r.Port)
	}
	return fmt.Sprintf("server_id %d (%s)", r.ServerID, net.JoinHostPort(r.Host, r.Port))
}

// ShowReplicaHosts lists the replicas of a server. It needs REPLICATION MASTER ADMIN on MariaDB and
// REPLICATION SLAVE on MySQL; an account that may fail over has them.
func ShowReplicaHosts(s topology.Server) string {
	if s.Flavor == topology.MySQL && s.Version.AtLeast(8, 0, 22) {
		return "SHOW REPLICAS"
	}
	return "SHOW SLAVE HOSTS"
}

// ParseReplicaHosts reads the result of ShowReplicaHosts, ordered by server ID.
func ParseReplicaHosts(t *sqlrows.Table) []ReplicaHost {
	var out []ReplicaHost
	for i := range t.Rows {
		row := t.Row(i)
		for _, column := range []string{"Server_id", "Server_Id"} {
			if id, ok, _ := row.Uint(column); ok {
				out = append(out, ReplicaHost{ServerID: id, Host: row.String("Host"), Port: row.String("Port")})
			}
		}
	}
	slices.SortFunc(out, func(a, b ReplicaHost) int { return cmp.Compare(a.ServerID, b.ServerID) })
	return out
}

// UnconfiguredReplicas returns the replicas that are none of the configured servers. It returns nothing while
// a configured server has never answered, because any replica could be that server.
func UnconfiguredReplicas(connected []ReplicaHost, configured []topology.Server) []ReplicaHost {
	return slices.DeleteFunc(slices.Clone(connected), func(r ReplicaHost) bool {
		return slices.ContainsFunc(configured, func(s topology.Server) bool { return !s.EverSeen || s.ServerID == r.ServerID })
	})
}
