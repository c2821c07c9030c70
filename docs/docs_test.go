// Package docs holds the documentation; its tests check that links and alerts lead somewhere.
package docs

import (
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

var (
	fence   = regexp.MustCompile("(?ms)^```.*?^```")
	code    = regexp.MustCompile("`[^`\n]*`")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#{1,6} +(.+?) *$`)
	noSlug  = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// anchors returns the anchors of a page, as GitHub makes them of its headings.
func anchors(t *testing.T, path string) map[string]bool {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	out := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(fence.ReplaceAllString(string(text), ""), -1) {
		title := link.ReplaceAllString(m[1], "]")
		out[strings.ReplaceAll(noSlug.ReplaceAllString(strings.ToLower(title), ""), " ", "-")] = true
	}
	return out
}

// requireTarget checks a link of a page: the file is there, and so is the anchor.
func requireTarget(t *testing.T, page, target string) {
	t.Helper()
	u, err := url.Parse(target)
	require.NoError(t, err, "%s: %s", page, target)
	if u.Scheme != "" {
		return
	}
	path := page
	if u.Path != "" {
		path = filepath.Join(filepath.Dir(page), u.Path)
	}
	_, err = os.Stat(path)
	require.NoError(t, err, "%s: %s", page, target)
	if u.Fragment != "" {
		require.Contains(t, anchors(t, path), u.Fragment, "%s: %s", page, target)
	}
}

func TestLinksLeadSomewhere(t *testing.T) {
	t.Parallel()
	pages, links := 0, 0
	require.NoError(t, filepath.WalkDir("..", func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() && (e.Name() == ".git" || e.Name() == "dist" || e.Name() == "node_modules") {
			return fs.SkipDir
		}
		if e.IsDir() || filepath.Ext(path) != ".md" {
			return nil
		}
		pages++
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(fence.ReplaceAllString(string(text), ""), ""), -1) {
			requireTarget(t, path, m[1])
			links++
		}
		return nil
	}))
	require.Greater(t, pages, 20)
	require.Greater(t, links, 60)
}

// Every page is linked from the index of its folder.
func TestIndexIsComplete(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{".", "runbooks"} {
		index, err := os.ReadFile(filepath.Join(dir, "README.md"))
		require.NoError(t, err)
		pages, err := filepath.Glob(filepath.Join(dir, "*.md"))
		require.NoError(t, err)
		for _, page := range pages {
			if name := filepath.Base(page); name != "README.md" {
				require.Contains(t, string(index), "("+name, "%s is not in %s/README.md", name, dir)
			}
		}
	}
}

// A runbook gives the symptoms, diagnosis, resolution, actions to avoid, and verification.
func TestRunbooksAreWhole(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("runbooks/*.md")
	require.NoError(t, err)
	require.Greater(t, len(pages), 10)
	for _, page := range pages {
		if name := filepath.Base(page); name == "README.md" || name == "moving.md" || name == "maintenance.md" {
			continue
		}
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, part := range []string{"**Symptoms.**", "**Diagnosis.**", "**Resolution.**", "**Do not**", "**Verification.**"} {
			require.Contains(t, string(text), part, page)
		}
	}
}

func TestAlertsHaveARunbook(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../deploy/prometheus/lockstep.rules.yml")
	require.NoError(t, err)
	var doc struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Annotations map[string]string
			}
		}
	}
	require.NoError(t, yaml.Unmarshal(text, &doc))
	alerts := 0
	for _, g := range doc.Groups {
		for _, r := range g.Rules {
			require.NotEmpty(t, r.Annotations["runbook"], r.Alert)
			requireTarget(t, "../README.md", r.Annotations["runbook"])
			alerts++
		}
	}
	require.Greater(t, alerts, 10)
}

// TestREADMEHasMeasuredFigures holds the table of the README to the results of the lab.
func TestREADMEHasMeasuredFigures(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	results, err := os.ReadFile("results/lab.md")
	require.NoError(t, err)
	_, section, found := strings.Cut(string(readme), "## Measured\n")
	require.True(t, found)
	section, _, _ = strings.Cut(section, "\n## ")
	rows := 0
	for line := range strings.Lines(section) {
		if !strings.HasPrefix(line, "|") {
			continue
		}
		rows++
		require.Contains(t, string(results), line)
	}
	require.Greater(t, rows, 5)
	scenarios := strings.Count(string(results[:strings.Index(string(results), "\n## ")]), "\n| ") - 1
	require.Contains(t, section, fmt.Sprintf("six of the %d scenarios", scenarios))
}
