package copymethod

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestChoose(t *testing.T) {
	for flavor, builtin := range map[topology.Flavor]Method{topology.MariaDB: Dump, topology.MySQL: Clone} {
		require.Equal(t, builtin, Choose(flavor, nil))
		require.Equal(t, Command, Choose(flavor, []string{"copy"}))
	}
}

func TestOnlyLargeDumpGetsAdvice(t *testing.T) {
	require.Contains(t, Dump.Advice(11e9), "mariadb-backup.sh")
	require.Empty(t, Dump.Advice(9e9)+Clone.Advice(11e9)+Command.Advice(11e9))
}
