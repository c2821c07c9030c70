package maxscale

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
)

// afterHandOver are the keys of init --from that would make Lockstep act differently from the MaxScale beside it, or take its ports.
var afterHandOver = []draft.Key{
	{Name: "auto_failover", Value: draft.Bool(true)},
	{Name: "auto_rejoin", Value: draft.Bool(true)},
	{Name: "enforce_read_only", Value: draft.Bool(true)},
	{Name: "enforce_writable", Value: draft.String(config.WritableAfterRestart)},
	{Name: "silent_primary_delay", Value: draft.String("3s")},
	{Name: "auto_flashback", Value: draft.Bool(true)},
	{Name: "salvage_dir", Value: draft.Expanded("${STATE_DIRECTORY:-.}/salvage")},
	{Name: "interval", Value: draft.String("1s")},
	{Name: "timeout", Value: draft.String("2s")},
	{Name: "write_listen", Value: draft.String("127.0.0.1:4006")},
	{Name: "read_listen", Value: draft.String("127.0.0.1:4008")},
	{Name: "hold_timeout", Value: draft.String("30s")},
}

// recommend closes the gap to init --from. Only the holder of the locks probes, so write_probe does nothing while MaxScale leads.
func (c *converter) recommend(t *draft.Table, m *section) {
	t.Add("write_probe", draft.String("lockstep.heartbeat"), "Detect a primary that answers but cannot write.")
	c.note("[%s] write_probe needs a table: run lockstepctl prepare --async before Lockstep takes over.", m.name)
	var missing []string
	for _, want := range afterHandOver {
		if !slices.ContainsFunc(t.Keys, func(k draft.Key) bool { return k.Name == want.Name && k.Value != draft.Bool(false) }) {
			missing = append(missing, want.Name+" = "+want.Value.String())
		}
	}
	c.note("[%s] lacks these settings of a new configuration: %s. Once MaxScale has stopped, add them, "+
		"run lockstepctl secure for cluster_id and cluster_key_file, and lockstepctl prepare --async=false for lossless semi-sync; "+
		"see docs/setup/migrating.md#after-the-hand-over.",
		m.name, strings.Join(missing, ", "))
}
