package workload

import (
	"maps"
	"regexp"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/topology"
)

// Each of these yields a row if the server shows locks. MySQL then shows at least the lock of that query.
const (
	mariadbShowsLocks = "SELECT COUNT(*) FROM information_schema.METADATA_LOCK_INFO"
	mysqlShowsLocks   = "SELECT 1 FROM " + mysql.LockTable + " LIMIT 1"
)

func locksProbe(s *topology.Server) (sql, needs string) {
	if s.Flavor == topology.MySQL {
		return mysqlShowsLocks, mysql.LockTable
	}
	return mariadbShowsLocks, "the plugin metadata_lock_info"
}

var clientPort = regexp.MustCompile(`:\d+$`)

// PossibleLockHolders names the connected accounts of a server that does not show who holds GET_LOCK or LOCK TABLES, and says
// what it needs to show them. It names none on any other server.
func PossibleLockHolders(s *topology.Server, except []string, ask func(sql string) Reply) (accounts []string, needs string) {
	probe, needs := locksProbe(s)
	tables := ask(allClients(except) + ";" + probe).Tables
	if len(tables) == 0 || len(tables) > 1 && len(tables[1].Rows) > 0 {
		return nil, ""
	}
	return AccountsOf(Clients(tables[:1])), needs
}

// AccountsOf names each user once, so that an application with many hosts does not crowd out the others.
func AccountsOf(clients []Client) (names []string) {
	hosts := map[string]string{}
	for _, c := range clients {
		host := clientPort.ReplaceAllString(c.Host, "")
		if other, seen := hosts[c.User]; seen && other != host {
			host = "(several hosts)"
		}
		hosts[c.User] = host
	}
	for _, user := range slices.Sorted(maps.Keys(hosts)) {
		names = append(names, user+"@"+hosts[user])
	}
	return names
}
