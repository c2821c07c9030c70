package copycommand

import (
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func FuzzRebuildOutput(f *testing.F) {
	for _, line := range []string{"phase=copy", "percent=50.5", "gtid=0-1-7", "ready", "\x1b[2J"} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		for _, flavor := range []topology.Flavor{topology.MariaDB, topology.MySQL} {
			c := &Process{flavor: flavor}
			c.line(line)
			p := c.Progress()
			require.LessOrEqual(t, p.Percent, 100.0)
			require.True(t, utf8.ValidString(p.Phase+p.Text))
			require.NotContains(t, p.Phase+p.Text, "\x1b")
		}
	})
}
