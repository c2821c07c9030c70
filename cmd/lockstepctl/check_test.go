package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestCheckOutput(t *testing.T) {
	const text = "a\x1b[2J\nb"
	v := well(t)
	v.Faults, v.Notes, v.Servers[0].Detail = []monitor.FaultView{{Text: text, Remedy: text}}, []string{text}, text
	ans := checkAnswer{Warnings: []string{text}, Clusters: []monitor.View{v}}.answer()
	var out strings.Builder
	a := newApp(nil, &out, nil)
	require.ErrorIs(t, a.print(ans), errFaults)
	require.Equal(t, 5, strings.Count(out.String(), "a?[2J b"), out.String())
	require.Regexp(t, `\nfailover .*\n$`, out.String())

	out.Reset()
	a.output = formatJSON
	require.ErrorIs(t, a.print(ans), errFaults)
	var got checkAnswer
	require.NoError(t, json.Unmarshal([]byte(out.String()), &got))
	require.Equal(t, 1, got.Faults)
	require.Equal(t, text, got.Clusters[0].Faults[0].Text)
}
