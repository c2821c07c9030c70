package membership

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestPatienceForARefusal(t *testing.T) {
	refused := func(codes ...string) error {
		err := &operation.RefusedError{}
		for _, code := range codes {
			err.Refusals = append(err.Refusals, operation.Refusal{Code: code})
		}
		return err
	}
	for name, c := range map[string]struct {
		action members.Action
		err    error
		want   time.Duration
	}{
		"accepted":                {members.Attach, nil, 0},
		"an unknown error":        {members.Attach, errors.New("s1 needed a rebuild"), 0},
		"searches":                {members.Attach, refused("not_checked", "binlogs_unread"), 10 * time.Minute},
		"a lasting reason too":    {members.Attach, refused("not_checked", "errant"), 0},
		"no answer":               {members.Attach, refused("target_down"), 30 * time.Second},
		"another operation":       {members.Attach, fmt.Errorf("%w: rebuild", executor.ErrBusy), 10 * time.Minute},
		"a lagging donor":         {members.ChooseDonor, refused("donor_lags"), 10 * time.Minute},
		"an empty server's GTIDs": {members.Seed, refused("only_there", "not_checked"), time.Minute},
		"another server's GTIDs":  {members.Attach, refused("only_there", "not_checked"), 0},
	} {
		require.Equal(t, c.want, patienceFor(c.action, c.err), name)
	}
}
