package docs

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	// discards matches what can delete a relay log. On MariaDB, so can the start of one thread, if the other is stopped.
	discards = regexp.MustCompile(`\b(RESET\s+(SLAVE|REPLICA)|CHANGE\s+(MASTER|REPLICATION\s+SOURCE)\s+TO)` +
		`|\bSTART\s+(ALL\s+)?(SLAVE|REPLICA)|systemctl (stop|restart) (mariadb|mysql)`)
	precaution = regexp.MustCompile(`#(before-you-change-a-replica|applying-a-relay-log)\)`)
	// These describe or test Lockstep itself, and have no recipes.
	noRecipes = regexp.MustCompile(`^(CHANGELOG|docs/(design|contributing)/|deploy/install/|internal/)`)
	anyFence  = regexp.MustCompile("(?ms)^ *```.*?^ *```")
)

const (
	byLockstep = "Lockstep decides when it runs"
	onlyNamed  = "the reader does not run it"
)

// needNoPrecaution has the reason for each section or file that does not send its reader to the precautions.
var needNoPrecaution = map[string]string{
	"docs/runbooks/relay-log.md: Applying a relay log":                  "it is the precaution",
	"docs/special/point-in-time.md: 1. Pause, and save the binary logs": "the primary's binary logs are saved before anything is deleted",
	"docs/special/point-in-time.md: 3. Replay the binary logs":          "the commands refuse a server that has a channel",
	"docs/special/restoring.md: After restoring a backup":               "the restore has already replaced the relay log",
	"docs/start/production.md: 7. Try a switchover and a failover":      "it stops the primary",
	"deploy/rebuild/mariadb-backup.sh":                                  byLockstep,
	"docs/operate/maintenance.md: All servers":                          byLockstep,
	"docs/operate/rebuild.md: The mariadb-backup script":                byLockstep,
	"docs/operate/topology.md: Add a server":                            byLockstep,
	"docs/operate/topology.md: Replace a host":                          byLockstep,
	"docs/reference/commands.md: rolling":                               byLockstep,
	"docs/operate/healing.md: restart_command":                          byLockstep,
	"docs/start/production.md: 4. Create the cluster":                   byLockstep,
	"docs/special/replicating-servers.md: After step 5":                 byLockstep,
	"docs/start/quickstart.md: Three servers to try it on":              onlyNamed,
}

// A relay log may have the only copy of a confirmed commit.
func TestRecipesKeepTheRelayLog(t *testing.T) {
	t.Parallel()
	unguarded := map[string]string{}
	eachFile(t, []string{".md", ".sh", ".sql", ".yml", ".service"}, func(path, text string) {
		path = strings.TrimPrefix(filepath.ToSlash(path), "../")
		switch {
		case noRecipes.MatchString(path):
		case filepath.Ext(path) == ".md":
			for title, body := range sectionsOf(text) {
				if found := unguardedIn(body); found != "" {
					unguarded[path+": "+title] = found
				}
			}
		case strings.HasPrefix(path, "deploy/") && discards.MatchString(text):
			unguarded[path] = discards.FindString(text)
		}
	})
	for place := range needNoPrecaution {
		require.Contains(t, unguarded, place, "its exception is no longer needed")
		delete(unguarded, place)
	}
	for place, found := range unguarded {
		t.Errorf("%s: %q can discard a relay log: first link to docs/runbooks/replication.md#before-you-change-a-replica", place, found)
	}
}

// unguardedIn returns a statement of a section that lacks the link to a precaution. Readers paste a code block without reading
// on, so there the link must come first.
func unguardedIn(section string) string {
	at := precaution.FindStringIndex(section)
	if at == nil {
		return discards.FindString(section)
	}
	return discards.FindString(strings.Join(anyFence.FindAllString(section[:at[0]], -1), "\n"))
}

// sectionsOf returns the text below each heading of a page.
func sectionsOf(page string) map[string]string {
	sections, title, inCode := map[string]string{}, "", false
	for line := range strings.Lines(page) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			inCode = !inCode
		}
		if m := heading.FindStringSubmatch(line); m != nil && !inCode {
			title = m[1]
		}
		sections[title] += line
	}
	return sections
}
