package prepare

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestNewServerNeedsTheMarks(t *testing.T) {
	const logged, mark = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5", markPrefix + "8000-000000000001:1"
	for name, test := range map[string]struct {
		executed string
		server   Newcomer
		refused  bool
	}{
		"left behind":        {executed: logged, refused: true},
		"never had GTIDs":    {refused: true},
		"a newer backup":     {executed: mark},
		"about to be a copy": {server: Newcomer{Empty: true}},
		"to be rebuilt":      {executed: logged, server: Newcomer{Returning: true}},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := stock().mySQL("8.4.0"), test.server
			executed, err := gtid.ParseSet(test.executed)
			require.NoError(t, err)
			c.s[0].Purged, err = gtid.ParseSet(logged + "," + mark)
			require.NoError(t, err)
			n.Facts = c.s[2]
			n.BinlogState, n.GTIDMode = gtid.StateOfSet(executed), "ON"
			_, err = NewJoinPlan(c.cfg, n, c.s[0].Server, serversOf(c.s[:2]), c.options)
			if test.refused {
				require.ErrorContains(t, err, "s3 lacks "+mark+", which")
			} else {
				require.NoError(t, err)
			}
		})
	}
}

func TestEmptyNewServerGetsNoMark(t *testing.T) {
	c := stock().mySQL("8.4.0")
	for contents, marked := range map[*Contents]bool{{}: false, {Objects: []string{"app.t"}}: true} {
		c.s[0].Contents = contents
		plan, err := enableGTIDs(c.cfg, c.s[0], c.options)
		require.NoError(t, err)
		require.Equal(t, marked, strings.Contains(fmt.Sprint(plan.Steps), "gtid_purged"))
	}
}
