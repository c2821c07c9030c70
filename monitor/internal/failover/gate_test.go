package failover

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBlockerTextOmitsItsRemedy(t *testing.T) {
	got := Gate{Cooldown: "blocked", RateLimit: "limited"}.Blockers()
	require.Equal(t, []string{"blocked", "limited"}, []string{got[0].Text, got[1].Text})
}
