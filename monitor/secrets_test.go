package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestConfiguredPasswordIsMasked(t *testing.T) {
	const password = "Zq7-Tr0ub4dor-Zq7"
	_, err := New(Config{User: "u", Servers: []ServerConfig{{Name: "s1", Address: "127.0.0.1:1"}},
		Policy: operation.Policy{RebuildUser: "backup", RebuildPassword: password}})
	require.NoError(t, err)

	require.Equal(t, "login ********", redact.Head("login "+password, 100))
}
