package watch

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

func TestPairQuorum(t *testing.T) {
	t.Parallel()
	list := func(votes ...int) (l members.List) {
		for i, n := range votes {
			l.Servers = append(l.Servers, members.Member{Name: fmt.Sprint("s", i), Votes: n})
		}
		return l
	}
	const running, all = election.MajorityOfRunning, election.MajorityOfAll
	for name, x := range map[string]struct {
		quorum        election.Mode
		file, current members.List
		faults        int
	}{
		"a pair":                    {running, list(1, 1), list(1, 1), 0},
		"a grown pair":              {running, list(1, 1), list(1, 1, 1), 1},
		"the third has no vote yet": {running, list(1, 1), list(1, 1, 0), 0},
		"the third has got a vote":  {running, list(1, 1, 0), list(1, 1, 1), 1},
		"quorum was removed":        {all, list(1, 1), list(1, 1, 1), 0},
		"chosen for three":          {running, list(1, 1, 1), list(1, 1, 1, 1), 0},
	} {
		require.Len(t, pairQuorum(x.quorum, x.file, x.current), x.faults, name)
	}
}
