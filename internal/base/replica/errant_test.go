package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestErrantReplicaIsAvoidedOnlyBesideAHealthyOne(t *testing.T) {
	primary, errant := Candidate{Problems: NotReplicating}, Candidate{ChangedRows: true}
	require.Equal(t, []bool{false, true, false}, Avoided([]Candidate{primary, errant, {}}))
	for _, other := range []Candidate{errant, {Problems: Lagging}, {Problems: Drained}, {Problems: NotReplicating}} {
		require.Equal(t, []bool{false, false, false}, Avoided([]Candidate{primary, errant, other}), "%+v", other)
	}
}

func TestErrantReplicaIsTheVeryLastResort(t *testing.T) {
	errant := Candidate{Problems: Lagging, ChangedRows: true}
	require.Equal(t, []bool{false, true}, LastResort([]Candidate{errant, {Problems: Lagging}}))
	require.Equal(t, []bool{true, false}, LastResort([]Candidate{errant, {Problems: NotReplicating}}))
}
