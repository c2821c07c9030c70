package live

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// A probe must not stand for the last check of a distant primary's commit block.
func TestCommitBlockIsVerifiedBeforeThePromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t)
		var began time.Time
		for _, to := range []string{"s2", "s3"} {
			time.Sleep(10 * interval)
			began = time.Now()
			_, err := s.leader().Command(t.Context(), monitor.Command{Action: monitor.ActSwitchover, Server: to})
			require.NoError(t, err)
			s.until(to+" is the primary", func() bool {
				p, _, ok := s.leader().Primary()
				return ok && p.Name == to
			})
		}
		before, _, promoted := strings.Cut(s.trace.since(began), "STOP SLAVE ''; SET GLOBAL rpl_semi_sync_master")
		require.True(t, promoted, before)
		require.Regexp(t, `m1>s2 #\d+ +SELECT IS_USED_LOCK`, before[strings.LastIndex(before, "probe"):])
	})
}
