package heal

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// audience finds the replicas and other readers of the binary log that are not in the configuration.
type audience struct {
	configured []topology.Server
	// accounts are those with which the configured servers and the monitors read.
	accounts []string
	// earlier were connected to the former primary before its failover.
	earlier []serversql.ReplicaHost
}

// readers names those that may have received a transaction of the former primary. One that follows the primary's
// address is connected to the new primary by now. A server that does not answer adds none: this only feeds a warning.
func (w worker) readers(ctx context.Context) (names []string) {
	a := w.audience
	replicas := slices.Clone(a.earlier)
	for _, sv := range []topology.Server{w.Server, w.Primary} {
		var registered []serversql.ReplicaHost
		if tables, _ := w.side.Look(ctx, sv.Name, serversql.ShowReplicaHosts(sv)); len(tables) > 0 {
			registered = serversql.ParseReplicaHosts(&tables[0])
		}
		if tables, _ := w.side.Look(ctx, sv.Name, processlist.Show); len(tables) > 0 {
			names = append(names, a.unregistered(&tables[0], len(registered))...)
		}
		replicas = append(replicas, registered...)
	}
	// A configured server that this monitor has never seen must not hide the others.
	seen := slices.DeleteFunc(slices.Clone(a.configured), func(sv topology.Server) bool { return !sv.EverSeen })
	for _, r := range serversql.UnconfiguredReplicas(replicas, seen) {
		names = append(names, r.String())
	}
	return names
}

// unregistered names the readers in a process list, such as mysqlbinlog, if there are more than have registered as replicas.
func (a audience) unregistered(list *sqlrows.Table, registered int) (names []string) {
	readers := 0
	for i := range list.Rows {
		if row := list.Row(i); strings.HasPrefix(row.String("Command"), "Binlog Dump") {
			if readers++; !slices.Contains(a.accounts, row.String("User")) {
				names = append(names, fmt.Sprintf("the reader %s@%s", row.String("User"), row.String("Host")))
			}
		}
	}
	if readers <= registered {
		return nil
	}
	return names
}
