// Package examples holds small programs and configurations. They are compiled
// and read by tests.
package examples

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadmeShowsCodeThatCompiles(t *testing.T) {
	readme, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	sources := []string{"../example_test.go", "driver/main.go"}
	blocks := regexp.MustCompile("(?s)```go(\n.*?)```").FindAllStringSubmatch(string(readme), -1)
	require.Len(t, blocks, len(sources))
	for i, source := range sources {
		program, err := os.ReadFile(source)
		require.NoError(t, err)
		require.Contains(t, strings.ReplaceAll(string(program), "\n\t", "\n"), blocks[i][1], source)
	}
}

func TestGuideShowsTheService(t *testing.T) {
	guide, err := os.ReadFile("../docs/connect/go.md")
	require.NoError(t, err)
	for heading, source := range map[string]string{
		"A complete service": "service/serve.go", "Test without servers": "service/serve_test.go", "Embed a monitor": "embed/main.go",
		"Repeat a write safely": "sqlx/once.go",
	} {
		block := regexp.MustCompile("(?s)### " + heading + "\n.*?```go(\n.*?)```").FindStringSubmatch(string(guide))
		require.NotNil(t, block, heading)
		program, err := os.ReadFile(source)
		require.NoError(t, err)
		require.Contains(t, strings.ReplaceAll(string(program), "\n\t", "\n"), block[1], source)
	}
}

func TestReadmeIsShort(t *testing.T) {
	readme, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	require.Less(t, strings.Count(string(readme), "\n"), 120)
}
