package check

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConnectionBudget(t *testing.T) {
	t.Parallel()
	require.Empty(t, connectionUse{limit: 151, others: 138}.warning("s1", 3))
	require.Contains(t, connectionUse{limit: 151, others: 139}.warning("s1", 3), "at least 152")
	require.Empty(t, connectionUse{limit: 151}.warning("s1", 23))
	require.Contains(t, connectionUse{limit: 151}.warning("s1", 50), "needs up to 154 connections")
}
