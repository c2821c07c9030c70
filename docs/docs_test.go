// Package docs holds the documentation; its tests check that links and alerts lead somewhere.
package docs

import (
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"
)

var (
	fence   = regexp.MustCompile("(?ms)^```.*?^```")
	code    = regexp.MustCompile("`[^`\n]*`")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	image   = regexp.MustCompile(`<img src="([^"]+)"`)
	mention = regexp.MustCompile(`(?:\b|\\n)(docs/[\w/-]+\.md(?:#[\w-]+)?)`) // also after a \n in a string
	heading = regexp.MustCompile(`(?m)^#{1,6} +(.+?) *$`)
	entryID = regexp.MustCompile(`<a id="([^"]+)">`)
	noSlug  = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// anchors returns the anchors of a page: those of its entries, and those that GitHub makes of its headings.
func anchors(t *testing.T, path string) map[string]bool {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	out := map[string]bool{}
	for _, m := range entryID.FindAllStringSubmatch(string(text), -1) {
		out[m[1]] = true
	}
	for _, m := range heading.FindAllStringSubmatch(fence.ReplaceAllString(string(text), ""), -1) {
		title := link.ReplaceAllString(m[1], "]")
		out[strings.ReplaceAll(noSlug.ReplaceAllString(strings.ToLower(title), ""), " ", "-")] = true
	}
	return out
}

// requireTarget checks that the file and the anchor of a page's link exist.
func requireTarget(t *testing.T, page, target string) {
	t.Helper()
	if strings.Contains(target, "://") {
		return
	}
	u, err := url.Parse(target)
	require.NoError(t, err, "%s: %s", page, target)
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

// eachFile visits the repository's files that have one of the extensions.
func eachFile(t *testing.T, extensions []string, visit func(path, text string)) {
	t.Helper()
	eachFileBelow(t, "..", extensions, visit)
}

func eachFileBelow(t *testing.T, root string, extensions []string, visit func(path, text string)) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() && slices.Contains([]string{".git", "bin", "dist", "node_modules"}, e.Name()) {
			return fs.SkipDir
		}
		if e.IsDir() || !slices.Contains(extensions, filepath.Ext(path)) {
			return nil
		}
		text, err := os.ReadFile(path)
		if err == nil {
			visit(path, string(text))
		}
		return err
	}))
}

// requireLinks checks the links and images of all pages below root.
func requireLinks(t *testing.T, root string) {
	t.Helper()
	links := 0
	eachFileBelow(t, root, []string{".md"}, func(path, text string) {
		prose := code.ReplaceAllString(fence.ReplaceAllString(text, ""), "")
		for _, m := range slices.Concat(link.FindAllStringSubmatch(prose, -1), image.FindAllStringSubmatch(prose, -1)) {
			requireTarget(t, path, m[1])
			links++
		}
	})
	require.Greater(t, links, 200)
}

func TestLinksLeadSomewhere(t *testing.T) {
	t.Parallel()
	requireLinks(t, "..")
}

// packagedManual returns a directory with the manual as the packages install it.
func packagedManual(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "lockstep")
	out, err := exec.CommandContext(t.Context(), "../deploy/package/manual.sh", dir).CombinedOutput()
	require.NoError(t, err, string(out))
	return dir
}

func TestPackagedLinksLeadSomewhere(t *testing.T) {
	t.Parallel()
	requireLinks(t, packagedManual(t))
}

// Messages, help texts, comments, alerts and deployment files name pages from the root of the repository.
func TestMessagesLeadSomewhere(t *testing.T) {
	t.Parallel()
	found := 0
	eachFile(t, []string{".go", ".js", ".html", ".json", ".sh", ".toml", ".yml", ".yaml", ".service", ".conf", ".cfg"}, func(path, text string) {
		if filepath.Dir(path) == filepath.Join("..", "docs") {
			return
		}
		for _, m := range mention.FindAllStringSubmatch(text, -1) {
			t.Run(path, func(t *testing.T) { requireTarget(t, "../README.md", m[1]) })
			found++
		}
	})
	require.Greater(t, found, 100)
}

func TestIndexIsComplete(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("*/*.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	for _, page := range pages {
		if dir := filepath.Dir(page); dir == "contributing" || dir == "design" {
			require.Contains(t, read(t, "../CONTRIBUTING.md"), "(docs/"+filepath.ToSlash(page))
			continue
		}
		require.Contains(t, read(t, "README.md"), "("+filepath.ToSlash(page))
		if name, ok := strings.CutPrefix(page, "runbooks/"); ok && name != "README.md" {
			require.Contains(t, read(t, "runbooks/README.md"), "("+name)
		}
	}
}

// A reader must be able to skip a special case after its first sentence.
func TestSpecialCasesBeginWithTheirCondition(t *testing.T) {
	t.Parallel()
	_, index, _ := strings.Cut(read(t, "README.md"), "\n## Special cases\n")
	index, _, _ = strings.Cut(index, "\n## ")
	pages := link.FindAllStringSubmatch(index, -1)
	require.Greater(t, len(pages), 20)
	for _, page := range pages {
		_, text, _ := strings.Cut(read(t, page[1]), "\n\n")
		require.Regexp(t, `^This (page|runbook) applies `, text, page[1])
	}
}

// A runbook gives the symptoms, diagnosis, resolution, actions to avoid, and verification.
func TestRunbooksAreWhole(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("runbooks/*.md")
	require.NoError(t, err)
	require.Greater(t, len(pages), 5)
	for _, page := range pages {
		if filepath.Base(page) == "README.md" {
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

// Each row of the README's measurements is on the performance page, under the same name and with the same figures.
func TestREADMEHasMeasuredFigures(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	results, err := os.ReadFile("reference/performance.md")
	require.NoError(t, err)
	_, section, found := strings.Cut(string(readme), "## Measured\n")
	require.True(t, found)
	section, _, _ = strings.Cut(section, "\n## ")
	_, table, _ := strings.Cut(section, "---|\n")
	rows := regexp.MustCompile(`(?m)^(\|[^|]+\|)(.*)`).FindAllStringSubmatch(table, -1)
	require.GreaterOrEqual(t, len(rows), 3)
	figure := regexp.MustCompile(`\d+(\.\d+)?`)
	for _, row := range rows {
		_, measured, found := strings.Cut(string(results), "\n"+row[1])
		require.True(t, found, "performance.md has no row %s", row[1])
		measured, _, _ = strings.Cut(measured, "\n")
		require.Subset(t, figure.FindAllString(measured, -1), figure.FindAllString(row[2], -1), row[1])
	}
}
