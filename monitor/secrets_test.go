package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestCommandOutputShowsNoPassword(t *testing.T) {
	const password = "Zq7-Tr0ub4dor-Zq7"
	_, err := New(Config{User: "u", Servers: []ServerConfig{{Name: "s1", Address: "127.0.0.1:1"}},
		Policy: operation.Policy{RebuildUser: "backup", RebuildPassword: password}})
	require.NoError(t, err)

	err = runFence(t.Context(), []string{"sh", "-c", "echo login " + password + "; exit 1"}, "main", topology.Server{})
	require.EqualError(t, err, "exit status 1: login ********")
}
