package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCount(t *testing.T) {
	var requests []request
	for _, line := range []string{
		"100 200 1 before the first event", "300 400 2 ok",
		"900 1400 3 ok", "1500 1510 4 Error 1290 (HY000): read-only", "1500 1520 5 invalid connection",
		"2100 2200 6 COMMIT: invalid connection", "2300 2310 7 ok",
	} {
		r, err := parseRequest(line)
		require.NoError(t, err)
		requests = append(requests, r)
	}
	got := count(requests, []int{2, 3, 5}, []time.Time{time.UnixMilli(1000), time.UnixMilli(2000)})
	require.Len(t, got.Failures, 3)
	require.Contains(t, got.Miss(), "event 2, 00:00:02.200 after 100 ms: COMMIT")
	got.Failures = nil
	require.Equal(t, Result{Requests: 5, Errors: 3, Worst: 2, ReadOnly: 1, Unknown: 2, Lost: 1,
		Stalls: []time.Duration{100 * time.Millisecond, 500 * time.Millisecond}}, got)
	require.Empty(t, Result{Errors: 8, Worst: 4, Allowed: 4}.Miss())
	require.NotEmpty(t, Result{Errors: 1, Worst: 1}.Miss())
}

func TestProgram(t *testing.T) {
	kind, err := Program("a pool/4=java -Dkey=value Pool")
	require.NoError(t, err)
	require.Equal(t, "a pool", kind.Name)
	require.Equal(t, 4, kind.Unchecked)
	for _, bad := range []string{"", "php", "=php", "PHP= ", "PHP/x=php"} {
		_, err := Program(bad)
		require.ErrorContains(t, err, "NAME=COMMAND")
	}
	for _, bad := range []string{"", "Warning: no such extension", "1 2 3", "1 2 3 "} {
		_, err := parseRequest(bad)
		require.ErrorContains(t, err, "START_MS")
	}
}
