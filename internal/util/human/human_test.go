package human

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDuration(t *testing.T) {
	for exact, want := range map[string]string{
		"0s": "0s", "12.4ms": "12ms", "483ms": "480ms", "4.574s": "4.6s", "42.4s": "42s", "59.7s": "1m", "2m": "2m", "2m10.2s": "2m10s",
		"10m": "10m", "41m20s": "41m", "59m54s": "1h", "1h5m9s": "1h5m", "1h10m": "1h10m", "-4.574s": "-4.6s",
	} {
		d, err := time.ParseDuration(exact)
		require.NoError(t, err)
		require.Equal(t, want, Duration(d), exact)
	}
}

func TestList(t *testing.T) {
	for n, want := range []string{"", "a", "a or b", "a, b or c"} {
		require.Equal(t, want, List([]string{"a", "b", "c"}[:n], "or"))
	}
}
