// Package examples holds small programs and configurations. They are compiled
// and read by tests.
package examples

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/samples"
)

func TestReadmeShowsCodeThatCompiles(t *testing.T) {
	readme, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	sources := []string{"../example_test.go", "driver/main.go"}
	blocks := samples.Snippets(string(readme))
	require.Len(t, blocks, len(sources))
	for i, source := range sources {
		program, err := os.ReadFile(source)
		require.NoError(t, err)
		require.Contains(t, samples.Unindent(string(program)), blocks[i], source)
	}
}

func TestGuideShowsTheService(t *testing.T) {
	guide, err := os.ReadFile("../docs/connect/go.md")
	require.NoError(t, err)
	for heading, source := range map[string]string{
		"A complete service": "service/serve.go", "Test without servers": "service/serve_test.go", "Embed a monitor": "embed/main.go",
		"Repeat a write safely": "sqlx/once.go",
	} {
		_, section, _ := strings.Cut(string(guide), "### "+heading+"\n")
		blocks := samples.Snippets(section)
		require.NotEmpty(t, blocks, heading)
		program, err := os.ReadFile(source)
		require.NoError(t, err)
		require.Contains(t, samples.Unindent(string(program)), blocks[0], source)
	}
}

func TestReadmeIsShort(t *testing.T) {
	readme, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	require.Less(t, strings.Count(string(readme), "\n"), 120)
}
