package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestForceIsAdvisedOnlyWithAMajority(t *testing.T) {
	v := View{Holder: HolderCanFailOver}
	require.False(t, awaitsFailover(&v), "a forecast")
	v.Operations.Failed = true
	require.True(t, awaitsFailover(&v))
	v.Holder = HolderNone
	require.False(t, awaitsFailover(&v))
}
