package serverlist

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
)

func TestCopyPrefersTLSUnlessItIsDisabled(t *testing.T) {
	for mode, want := range map[string]bool{"": true, config.TLSDisabled: false} {
		server := config.Server{Name: "s1", Address: "127.0.0.1:1", User: "lockstep", TLS: config.TLS{Mode: mode}}
		cfg := config.Cluster{Quorum: "majority_of_all", Servers: []config.Server{server}}
		s, err := asCopied(cfg, "s1", prepare.Access{User: "admin"})
		require.NoError(t, err)
		require.Equal(t, want, s.Config.TLS != nil, mode)
	}
}
