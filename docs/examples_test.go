package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
)

func read(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	return string(text)
}

// The verdict that another page quotes is the one that TestQuickStart compares with a real cluster's.
func TestQuotedVerdictIsTheQuickStarts(t *testing.T) {
	t.Parallel()
	for _, page := range []string{"../README.md", "start/how-it-works.md"} {
		verdict := regexp.MustCompile(`(?m)^Ready: .*\n`).FindString(read(t, page))
		require.NotEmpty(t, verdict, page)
		require.Contains(t, read(t, "start/quickstart.md"), verdict, page)
	}
}

// The tables that are copied from a real cluster have the columns of lockstepctl's golden files.
func TestShownTablesHaveCurrentColumns(t *testing.T) {
	t.Parallel()
	padding := regexp.MustCompile(` +`)
	golden := strings.Split(padding.ReplaceAllString(goldenOutput(t), " "), "\n")
	page := read(t, "reference/commands.md")
	headers := regexp.MustCompile(`\$ lockstepctl (?:list servers|history)\n(.*)`).FindAllStringSubmatch(page, -1)
	require.NotEmpty(t, headers)
	for _, header := range headers {
		require.Contains(t, golden, padding.ReplaceAllString(header[1], " "))
	}
}

func goldenOutput(t *testing.T) string {
	t.Helper()
	files, err := filepath.Glob("../cmd/lockstepctl/testdata/*.txt")
	require.NoError(t, err)
	var all strings.Builder
	for _, file := range files {
		all.WriteString(read(t, file))
	}
	return all.String()
}

// The output that this page shows is a part of a golden file, or of the quick start, which runs against real servers.
func TestShownOutputIsTested(t *testing.T) {
	t.Parallel()
	const page = "start/how-it-works.md"
	tested := read(t, "start/quickstart.md") + goldenOutput(t)
	blocks := regexp.MustCompile("(?s)```text\n(.*?)```").FindAllStringSubmatch(read(t, page), -1)
	require.NotEmpty(t, blocks, page)
	for _, block := range blocks {
		require.Contains(t, tested, strings.TrimSuffix(block[1], "...\n"), "%s shows output that no test has", page)
	}
}

// Each recipe is accepted as an addition to a minimal configuration.
func TestRecipesAreValid(t *testing.T) {
	t.Parallel()
	const (
		header = "[cluster.main]\n"
		login  = header + "user = 'monitor'\npassword = 'secret'\n"
		server = "[[cluster.main.server]]\nname = 'db1'\naddress = 'db1:3306'\n"
	)
	script := regexp.MustCompile(`/usr/(local|share)/[\w/.-]+`)
	secret := regexp.MustCompile(`(?m)^password_file = .*`)
	for _, page := range []string{
		"setup/layouts.md", "setup/monitoring.md", "operate/tuning.md",
		"operate/throttling.md", "connect/proxies.md", "reference/metrics.md",
	} {
		blocks := regexp.MustCompile("(?s)```toml\n(.*?)```").FindAllStringSubmatch(read(t, page), -1)
		require.NotEmpty(t, blocks, page)
		for _, block := range blocks {
			text := login + script.ReplaceAllString(strings.TrimPrefix(block[1], header), "/bin/sh") + server
			text = secret.ReplaceAllString(text, "password = 'secret'")
			_, err := config.Parse("lockstep.toml", []byte(text), os.LookupEnv)
			require.NoError(t, err, "%s:\n%s", page, block[1])
		}
	}
}
