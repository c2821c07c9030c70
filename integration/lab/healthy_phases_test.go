package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPhasesCompareRatesAndPauses(t *testing.T) {
	t.Parallel()
	text := measuredPhases{
		{Kind: unmonitored, Commits: 1000, Length: 10 * time.Second, Pause: 100 * time.Millisecond},
		{Kind: monitored, Commits: 2400, Length: 30 * time.Second, Pause: 900 * time.Millisecond},
		{Kind: operated, Commits: 500, Length: 10 * time.Second, Pause: time.Second},
		{Kind: monitored, Commits: 1000, Length: 10 * time.Second, Pause: 300 * time.Millisecond},
		{Kind: unmonitored, Commits: 1000, Length: 10 * time.Second, Pause: 200 * time.Millisecond},
	}.Markdown()
	require.Contains(t, text, "0.850 of that without (2 pairs: 0.80 to 1.00)")
	require.Contains(t, text, "with monitors: +0.80 s")
	require.Contains(t, text, "ten commands: 0.500")
}
