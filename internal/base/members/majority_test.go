package members

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

func TestMajorityWithout(t *testing.T) {
	t.Parallel()
	const all, running = election.MajorityOfAll, election.MajorityOfRunning
	voter := Vote{Weight: 1, Running: true, Held: true}
	for name, x := range map[string]struct {
		tally   election.Tally
		stopped Vote
		kept    bool
	}{
		"one of three":         {election.Tally{Mode: all, Held: 3, Running: 3, Total: 3}, voter, true},
		"the second of three":  {election.Tally{Mode: all, Held: 2, Running: 2, Total: 3}, voter, false},
		"it is down already":   {election.Tally{Mode: all, Held: 2, Running: 2, Total: 3}, Vote{Weight: 1}, true},
		"one of a pair":        {election.Tally{Mode: running, Held: 2, Running: 2, Total: 2}, voter, true},
		"beside a full server": {election.Tally{Mode: running, Held: 2, Running: 2, Full: 1, Total: 3}, voter, false},
		"no quorum":            {election.Tally{Mode: election.None, Total: 3}, voter, true},
	} {
		require.Equal(t, x.kept, MajorityWithout(x.tally, x.stopped).Kept(), name)
	}
}
