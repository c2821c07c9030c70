package passwordhash

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestNativePassword(t *testing.T) {
	const hashOfRight = "*920018161824B14A1067A69626595E68CB8284CB"
	for _, tc := range []struct {
		stored, password string
		want             topology.Tri
	}{
		{hashOfRight, "right", topology.Yes},
		{hashOfRight, "other", topology.No},
		{hashOfRight, "", topology.No},
		{"", "", topology.Yes},
		{"", "right", topology.No},
		{"invalid", "right", topology.Unknown},
	} {
		require.Equal(t, tc.want, Match("mysql_native_password", fmt.Sprintf("%X", tc.stored), tc.password), "%+v", tc)
	}
}
