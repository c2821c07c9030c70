package prepare

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLockInfoIsOfferedOnlyWhereItIsMissing(t *testing.T) {
	var with, without Facts
	with.Name, without.Name, without.LacksLockInfo = "s1", "s2", true
	p := planner{members: []*Facts{&with}}
	p.offerLockInfo()
	require.Empty(t, p.Notes)

	p.members = append(p.members, &without)
	p.offerLockInfo()
	require.Len(t, p.Notes, 1)
	require.Contains(t, p.Notes[0], "run on s2: INSTALL SONAME 'metadata_lock_info'. Every account can then see all lock names")
	require.True(t, p.Complete(), "an operator may decline")
}
