package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRulesAreThere: each text that a mutant replaces is in its file, once.
func TestRulesAreThere(t *testing.T) {
	t.Parallel()
	for _, m := range mutants {
		for _, e := range m.edits {
			text, err := os.ReadFile(filepath.Join("..", "..", "..", "..", e.file))
			require.NoError(t, err)
			require.Equal(t, 1, strings.Count(string(text), e.from), "%s: %s", m.rule, e.from)
		}
	}
	for _, b := range bounds {
		text, err := os.ReadFile(filepath.Join("..", "..", "..", "..", b.file))
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(string(text), b.from), "%s: %s", b.name, b.from)
	}
}
