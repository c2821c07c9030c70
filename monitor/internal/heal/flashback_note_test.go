package heal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestNoteOfAReleaseAfterAnotherFailover(t *testing.T) {
	t.Parallel()
	const a, b = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:", ",bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb:"
	for name, c := range map[string]struct {
		flavor                 topology.Flavor
		server, noted, primary string
		holds                  bool
	}{
		"the successor's commits are gone":          {topology.MariaDB, "0-1-125", "0-1-122,0-2-135", "0-1-122,0-2-132", true},
		"the successor was also an earlier primary": {topology.MariaDB, "0-2-50,0-1-125", "0-1-122,0-2-135", "0-1-122,0-2-132", true},
		"a replicated commit is gone":               {topology.MariaDB, "0-1-125", "0-1-122,0-2-135", "0-1-121,0-3-140", false},
		"the server's history is unknown":           {topology.MariaDB, "", "0-1-122", "0-1-121", false},
		"MySQL, the successor's commits are gone":   {topology.MySQL, a + "1-9", a + "1-7" + b + "1-5", a + "1-7" + b + "1-3", true},
		"MySQL, a replicated commit is gone":        {topology.MySQL, a + "1-9", a + "1-7" + b + "1-5", a + "1-6" + b + "1-5", false},
	} {
		var w worker
		var err error
		w.Server.Flavor = c.flavor
		w.Server.BinlogState, err = parseHistory(c.flavor, c.server)
		require.NoError(t, err, name)
		w.Primary.BinlogState, err = parseHistory(c.flavor, c.primary)
		require.NoError(t, err, name)
		require.Equal(t, c.holds, w.primaryHas(c.noted), name)
	}
}
