package serverlist

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

type lastProgress struct {
	Reporter
	text string
}

func (p *lastProgress) Progress(text string) { p.text = text }

func TestRequestWaitsOutATemporaryRefusal(t *testing.T) {
	for name, c := range map[string]struct {
		patience           int
		lasts, limit, took time.Duration
		want               error
	}{
		"the refusal ends":        {600, 4 * time.Minute, time.Hour, 4 * time.Minute, nil},
		"it needs an operator":    {0, time.Hour, time.Hour, 0, cmderr.ErrRefused},
		"it outlasts its kind":    {30, time.Hour, time.Hour, 30 * time.Second, cmderr.ErrRefused},
		"it outlasts the command": {600, time.Hour, time.Minute, time.Minute, cmderr.ErrRefused},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, shown := time.Now(), &lastProgress{}
			err := Options{Limit: c.limit, Report: shown}.repeatWhileRefused(t.Context(), func(context.Context) (members.Status, error) {
				if time.Since(began) >= c.lasts {
					return members.Status{}, nil
				}
				return members.Status{Refusal: "s2 is being searched", PatienceSeconds: c.patience}, nil
			})
			require.ErrorIs(t, err, c.want, name)
			require.Equal(t, c.took, time.Since(began), name)
			if c.took > 0 {
				require.Contains(t, shown.text, "s2 is being searched", name)
			}
		})
	}
}
