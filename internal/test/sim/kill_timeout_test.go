package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestKillTimeoutIsRestoredAfterAKilledSession(t *testing.T) {
	t.Parallel()
	c := installedCluster(t, "MariaDB")
	killed := map[*server]bool{}
	c.onStatement = func(m *instance, s *server, _ string) {
		c.w.after(time.Millisecond, func() {
			if s.killConn != 1 || killed[s] {
				return
			}
			killed[s] = true
			for _, ses := range s.sorted() {
				if strings.HasPrefix(ses.owner, m.name) {
					s.kill(ses, "by an operator")
				}
			}
		})
	}
	cutOffAmidWrites(c)
	c.pass(2 * interruptionLasts)
	require.NotEmpty(t, killed)
	for s := range killed {
		require.Equal(t, 5, s.killConn, s.name)
	}
}
