package leader

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIdentityInConfig(t *testing.T) {
	for identity, valid := range map[string]bool{
		"": true, "it's \\ zürich": true, strings.Repeat("x", maxIdentity): true,
		strings.Repeat("x", maxIdentity+1): false, "a\nb": false, "a\x00": false, "\xff": false, "\u202e": false, Unnamed: false,
	} {
		e, err := New(Config{Name: "jobs", User: "app", Servers: []Server{{Address: "db:1"}}, Identity: identity})
		if !valid {
			require.ErrorContains(t, err, "invalid Identity", "%q", identity)
			continue
		}
		require.NoError(t, err)
		require.NotEmpty(t, e.identity)
	}
	require.Equal(t, "web-1:42", defaultIdentity("web-1", 42))
	require.Equal(t, strings.Repeat("x", maxIdentity-3)+":42", defaultIdentity(strings.Repeat("x", 255), 42))
}

func TestIdentityFromOthersIsPrintable(t *testing.T) {
	for spelled, want := range map[string]string{"a\x00\x00": "a", "\x1b[2Ja\nb\xff\x00c\u202e": "?[2Ja b??c?", "\x00": "?"} {
		require.Equal(t, want, printable(spelled))
	}
	require.Len(t, unspell(strings.Repeat("1", 10_000), maxIdentity), maxIdentity)
}
