package assess

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

func TestVerdictWeighsTheFaults(t *testing.T) {
	t.Parallel()
	for fault, want := range map[readiness.Blocker]readiness.State{
		{Code: "duplicate_server_uuid", Server: "s2"}: readiness.NotReady,
		{Code: "replication_password"}:                readiness.NotReady,
		{Code: "applier_waits", Server: "s2"}:         readiness.Unknown,
		{Code: "proxy_protocol", Server: "s2"}:        readiness.NotReady,
		{Code: "proxy_protocol", Server: "s1"}:        readiness.Ready,
		{Code: "certificate_expiry", Server: "s2"}:    readiness.Ready, // it is only due
		{Code: "events_stopped", Server: "s1"}:        readiness.Ready,
	} {
		v, _ := Readiness(input(t, 3, func(in *Input, _ servers) { in.Faults = []readiness.Blocker{fault, fault} }))
		require.Equal(t, want, v.State, fault)
		require.LessOrEqual(t, len(v.Blockers), 1, fault)
	}
}
