package lockconn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestMeterIsSteady(t *testing.T) {
	var m RoundTripMeter
	after := func(samples, milliseconds int) int {
		for range samples {
			m.Add(time.Duration(milliseconds) * time.Millisecond)
		}
		return int(m.RoundTrip().Milliseconds())
	}
	require.Zero(t, after(1, 300), "a slow first query")
	require.Equal(t, 40, after(2, 40))
	require.Equal(t, 40, after(maxSamples-1, 900), "a burst of load")
	require.Equal(t, 40, after(maxSamples, 49))
	require.Equal(t, 40, after(maxSamples, 31))
	require.Equal(t, 80, after(maxSamples, 80), "another route")
	require.Zero(t, after(1, 2))
}
