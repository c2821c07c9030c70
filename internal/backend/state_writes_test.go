package backend

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/allowance"
)

func TestHungStateWritesLeaveATurn(t *testing.T) {
	t.Parallel()
	for _, primary := range []string{"s1", "s2"} {
		h := newDistantHolder(t)
		h.f.Lead(true, primary)
		write := Action{Server: "s1", Kind: Aside, SQL: "DO 1", Limit: time.Hour, Patience: 50 * time.Millisecond}
		for range allowance.Reserve {
			h.db.Hang(write.SQL)
			require.Equal(t, ResultUnknown, h.f.Do(allowance.ForState(t.Context()), []Action{write})[0].Result)
		}
		require.NoError(t, h.send(Aside, "DO 0").Err)
	}
}

func TestAsideReportsThatItGotNoTurn(t *testing.T) {
	t.Parallel()
	h := newDistantHolder(t)
	h.turns.SetPlan(allowance.Plan{})
	o := h.f.Do(t.Context(), []Action{{Server: "s1", Kind: Aside, SQL: "DO 0", Limit: 2 * time.Second, Patience: time.Millisecond}})[0]
	select {
	case <-o.Unsent:
	case <-time.After(time.Minute):
		require.Fail(t, "the statement still counts as running")
	}
}
