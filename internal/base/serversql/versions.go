package serversql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/topology"
)

// tested lists the release series. A test compares it with the Makefile and the manual. Of MySQL 8.4, only a fork was tested.
var tested = map[topology.Flavor][]string{
	topology.MariaDB: {"10.5", "10.11", "11.4", "11.8"},
	topology.MySQL:   {"8.0", "9.7"},
}

var products = map[topology.Flavor]string{topology.MariaDB: "MariaDB", topology.MySQL: "MySQL"}

// UntestedVersions returns a note for each release series that Lockstep has not been tested on. It takes the servers'
// VERSION(), which is empty for a server that has not answered.
func UntestedVersions(reported ...string) (notes []string) {
	for _, text := range reported {
		v, flavor := topology.ParseVersion(text)
		series := fmt.Sprintf("%d.%d", v.Major, v.Minor)
		note := fmt.Sprintf("Lockstep has not been tested on %s %s, only on %s: rehearse a switchover and a failover before you rely on it "+
			"(docs/reference/versions.md#which-versions-were-tested)", products[flavor], series, strings.Join(tested[flavor], ", "))
		if v.Major > 0 && !slices.Contains(tested[flavor], series) && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	return notes
}

// IsGalera reports whether a server is a Galera node, given the global values of wsrep_on and wsrep_provider, "" for a
// missing one. In Percona XtraDB Cluster, wsrep_on is a session variable.
func IsGalera(on, provider string) bool {
	return on == "ON" || on == "" && provider != "" && !strings.EqualFold(provider, "none")
}
