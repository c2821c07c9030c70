package dialect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
)

func TestPlannersAndChecksSendTheSameLockProbe(t *testing.T) {
	t.Parallel()
	require.Equal(t, serversql.WriteLock, maria{}.WriteLock())
}
