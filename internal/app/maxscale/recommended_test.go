package maxscale

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/discover"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
)

func TestEveryKeyOfInitIsWrittenOrListed(t *testing.T) {
	converted, err := convertText(t, minimal, "")
	require.NoError(t, err)
	notes := strings.Join(converted.Notes, "\n")
	guide, err := os.ReadFile("../../../docs/setup/migrating.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(guide), "## After the hand-over")
	section, _, _ = strings.Cut(section, "\n## ")

	fresh := discover.Cluster{}.Recommend(discover.Options{Name: "m", ID: "id", KeyFile: "key"}).Tables[1]
	require.Equal(t, converted.Tables[0].Path, fresh.Path)
	for _, want := range fresh.Keys {
		switch {
		case strings.HasSuffix(want.Name, "user"), strings.Contains(want.Name, "password"): // MaxScale's accounts are kept
			continue
		case slices.ContainsFunc(converted.Tables[0].Keys, func(k draft.Key) bool { return k.Name == want.Name && k.Value == want.Value }):
			continue
		case want.Name == "cluster_id", want.Name == "cluster_key_file":
			require.Contains(t, notes, want.Name)
		default:
			require.Contains(t, notes, want.Name+" = "+want.Value.String())
		}
		require.Contains(t, section, "`"+want.Name)
	}
}

func TestConversionProbesWritesAndAddsNoOtherAction(t *testing.T) {
	c, notes := load(t, minimal+"auto_failover=true", "")
	require.NotEmpty(t, c.Operations.WriteProbe)
	require.True(t, c.Passive)
	require.False(t, c.Operations.AutoFlashback)
	require.Zero(t, c.Operations.SilentPrimaryDelay)
	require.NotContains(t, notes, "auto_failover = true", "it is not missing")
}
