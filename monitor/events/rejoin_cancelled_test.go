package events

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestRejoinThatGaveWayHasNotFailed(t *testing.T) {
	var d Deriver
	d.Next(calm(), nil)
	events := d.Next(calm(), []operation.Record{
		{ID: "2", Kind: operation.Rejoin, To: "s3", Automatic: true, Outcome: operation.Failed},
		{ID: "1", Kind: operation.Rejoin, To: "s2", Automatic: true, Outcome: operation.Cancelled},
	})
	require.Equal(t, []string{"rejoin_started s2 >s2", "rejoin_started s3 >s3", "rejoin_failed s3 >s3 failed"}, short(events))
}
