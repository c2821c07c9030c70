package dialect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestWriteProbeQuotesItsTable(t *testing.T) {
	for _, flavor := range []topology.Flavor{topology.MariaDB, topology.MySQL} {
		require.Contains(t, Of(topology.Server{Flavor: flavor}).WriteProbe("a`b", "c`", time.Second),
			"INSERT INTO `a``b`.`c``` (")
	}
}
