package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const quickStart = "start/quickstart.md"

// awaitRows waits until app.t has n rows on s3.
func (u *tutorial) awaitRows(n int) {
	u.t.Helper()
	suite.Eventually(suite.Safety(u.t), func(testing.TB) bool {
		return u.run("mariadb --no-defaults -uroot -S s3/sock -NBe 'SELECT COUNT(*) FROM app.t' || true") == fmt.Sprintln(n)
	}, 5*time.Minute, 100*time.Millisecond, "s3 has %d rows", n)
}

// section returns the code blocks of a page between two headings, each as its whole text, its language and its content.
// An empty heading stands for the page's start or end.
func section(t *testing.T, page, from, to string) [][]string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join("../docs", page))
	require.NoError(t, err)
	_, text, _ := strings.Cut(string(raw), from)
	if to != "" {
		text, _, _ = strings.Cut(text, to)
	}
	blocks := regexp.MustCompile("(?ms)^```(sh|sql|text)\n(.*?)^```").FindAllStringSubmatch(text, -1)
	require.NotEmpty(t, blocks, "%s: %s", page, from)
	return blocks
}

// varying matches what differs between two runs: the IDs of operations, dates and durations.
var varying = regexp.MustCompile(`\d{8}T\d{6}-\S+|\d{4}-\d\d-\d\d [\d:]+(Z| UTC)|\b\d[\dhm.]*(ms|s)\b`)

// matches compares a command's output with the manual's, in which a line of three dots stands for any lines.
func matches(shown, printed string) bool {
	plain := func(text string) string {
		return regexp.MustCompile(` +`).ReplaceAllString(varying.ReplaceAllString(text, "*"), " ")
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(plain(shown)), "\\.\\.\\.\n", `(?:.*\n)*`)
	return regexp.MustCompile(`\A` + pattern + `\z`).MatchString(plain(printed))
}

// sandbox turns the names of the production tutorial and of its standby into those of the quick start, whose primary is s2.
var sandbox = strings.NewReplacer(
	"db1:3306", "127.0.0.1:3402", "db2:3306", "127.0.0.1:3401", "dr1:3306", "127.0.0.1:3401",
	"db1, db2", "s1, s2", "db1", "s2", "db2", "s1", "db3", "s3",
	"/etc/lockstep", ".", "-u admin -p", "-u admin --password-file admin.password", "0-1-4711", "$(cat last-good)")

// onlyFor matches the first line of a block that is for one flavor.
var onlyFor = regexp.MustCompile(`\A# (MariaDB|MySQL)\n`)

// procedure returns the blocks for the test's flavor between two headings of a page, with the test's hosts in place of the tutorial's.
func (u *tutorial) procedure(page, from, to string) (blocks [][]string) {
	u.t.Helper()
	for _, b := range section(u.t, page, from, to) {
		if only := onlyFor.FindStringSubmatch(b[2]); only != nil && only[1] != u.flavor {
			continue
		}
		if b[2] = u.hosts.Replace(b[2]); b[1] == "sh" {
			b[2] = u.onHosts(b[2])
		}
		blocks = append(blocks, b)
	}
	return blocks
}

// onHosts gives a script the stand-ins for ssh, systemctl and the clients.
func (u *tutorial) onHosts(script string) string {
	u.t.Helper()
	hosts, err := filepath.Abs("testdata/hosts.sh")
	require.NoError(u.t, err)
	return ". '" + hosts + "' || exit\n" + script
}

// follow runs a procedure for the production tutorial's hosts.
func (u *tutorial) follow(page, from, to string) {
	u.t.Helper()
	u.followBlocks(page, u.procedure(page, from, to))
}

// followBlocks runs shell blocks. A block whose output is shown is repeated until it prints that output, because a reader is
// slower than the monitor.
func (u *tutorial) followBlocks(page string, blocks [][]string) {
	u.t.Helper()
	for i, b := range blocks {
		switch {
		case b[1] == "text":
			for deadline := time.Now().Add(time.Minute); ; time.Sleep(500 * time.Millisecond) {
				printed := u.run("set +e\n" + blocks[i-1][2] + "true")
				if matches(u.ports.Replace(b[2]), printed) {
					break
				}
				require.True(u.t, time.Now().Before(deadline), "%s shows:\n%s\nbut the command prints:\n%s", page, b[2], printed)
			}
		case i+1 == len(blocks) || blocks[i+1][1] != "text":
			u.run(b[2])
		}
	}
}

// protectedTutorial follows the quick start until its cluster is protected, with s2 as the primary.
func protectedTutorial(t *testing.T) *tutorial {
	t.Helper()
	u := newTutorial(t)
	printed := ""
	for _, b := range section(t, quickStart, "", "## 5.") {
		if b[1] == "text" {
			require.Equal(t, u.ports.Replace(b[2]), printed)
		} else {
			printed = u.run(b[2])
		}
	}
	return u
}

// TestQuickStart follows the whole quick start. Before it cleans up, it loses two servers and follows that runbook.
func TestQuickStart(t *testing.T) {
	u := protectedTutorial(t)
	u.followBlocks(quickStart, section(t, quickStart, "## 5.", "## Clean up"))

	const insert = stockClient +
		" -P4006 -e 'INSERT INTO app.t SELECT MAX(id) + 1 FROM app.t; SELECT COUNT(*), @@port - 3401 + 1 FROM app.t'"
	require.Equal(suite.Safety(t), "3\t2\n", u.run(insert), "the primary takes writes")

	u.awaitRows(3)
	u.run(`kill -9 $(cat s1.pid s2.pid)
		until lockstepctl explain | grep -q too_few_servers; do sleep 0.2; done`)
	require.Contains(t, u.run("lockstepctl explain"), "recover")
	const siteLost, returns = "runbooks/majority-lost.md", "## When the site returns"
	u.follow(siteLost, "", returns)
	require.Equal(suite.Safety(t), "4\t3\n", u.run(insert), "the survivor has every row, and its commits do not wait")
	u.run(`./restart s2; ./restart s1
		until [ -z "$(mariadb --no-defaults -uroot -S s1/sock -e 'SHOW SLAVE STATUS')" ]; do sleep 0.2; done`)
	u.follow(siteLost, returns, "")
	require.Equal(suite.Safety(t), "5\t3\n", u.run(insert))
	u.followBlocks(quickStart, section(t, quickStart, "## Clean up", ""))
}

// TestPointInTimeRecovery takes a backup, restores one server from it, and then takes the cluster back to before a DELETE.
func TestPointInTimeRecovery(t *testing.T) {
	const page, app = "operate/backups.md", stockClient + " -P4006 -e "
	backup := testdb.Program(t, "mariadb-backup", "mariadb-backup")
	u := protectedTutorial(t)
	u.bin += ":" + filepath.Dir(backup)
	u.run("lockstepctl wait healthy")
	u.follow(page, "## Taking a backup", "\n## ")
	u.run(app + "'INSERT INTO app.t VALUES (3); SELECT @@last_gtid' >last-good")

	u.run("chmod 751 s3/data")
	u.follow(page, "## Restoring a server", "\n## ")
	require.Equal(t, "751\n", u.run("stat -c %a s3/data"), "clients may need to reach a socket in the data directory")
	u.awaitRows(3)

	u.run(app + "'DELETE FROM app.t'")
	u.follow("special/point-in-time.md", "# Point-in-time recovery", "")
	u.run("lockstepctl wait healthy")
	require.Equal(suite.Safety(t), "3\n", u.run(app+"'SELECT COUNT(*) FROM app.t'"))
}
