package readiness

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVerdictWeighsTheFaults(t *testing.T) {
	t.Parallel()
	for fault, want := range map[Blocker]State{
		{Code: "duplicate_server_uuid", Server: "s2"}: NotReady,
		{Code: "replication_password"}:                NotReady,
		{Code: "applier_waits", Server: "s2"}:         Unknown,
		{Code: "proxy_protocol", Server: "s2"}:        NotReady,
		{Code: "proxy_protocol", Server: "s1"}:        Ready,
		{Code: "certificate_expiry", Server: "s2"}:    Ready, // it is only due
		{Code: "events_stopped", Server: "s1"}:        Ready,
	} {
		v, _ := Assess(input(t, 3, func(in *Input, _ servers) { in.Faults = []Blocker{fault, fault} }))
		require.Equal(t, want, v.State, fault)
		require.LessOrEqual(t, len(v.Blockers), 1, fault)
	}
}
