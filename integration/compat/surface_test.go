package compat

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/monitor/publish"
)

// captures returns the first group of every match.
func captures(pattern, text string) []string {
	var out []string
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		out = append(out, m[1])
	}
	return out
}

func TestCommandsAndFlags(t *testing.T) { withLatest(t, compareCommandsAndFlags) }

func compareCommandsAndFlags(t *testing.T, p pair) {
	before, now := surface{}, surface{}
	var walk func(program string, path []string)
	walk = func(program string, path []string) {
		now.addHelp(t, filepath.Join(p.current.Dir(), program), path)
		help := before.addHelp(t, filepath.Join(p.released.Dir(), program), path)
		for _, name := range subcommands(help) {
			walk(program, append(slices.Clone(path), name))
		}
	}
	walk("lockstepd", nil)
	walk("lockstepctl", nil)
	for _, hidden := range []string{"call", "set", "clear"} { // the help omits these
		walk("lockstepctl", []string{hidden})
	}
	requireKept(t, before, now, "lockstepctl call switchover --cluster")
}

// subcommands returns the commands that a help text lists, under whatever headings.
func subcommands(help string) (names []string) {
	_, usage, _ := strings.Cut(help, "Usage:")
	for _, section := range strings.Split(usage, "\n\n")[1:] {
		if !strings.HasPrefix(section, "Examples:") {
			names = append(names, captures(`(?m)^  ([a-z][\w-]*) +[A-Z]`, section)...)
			for _, list := range captures(`(?m)^  \(also: (.*)\)$`, section) {
				names = append(names, strings.Split(list, ", ")...)
			}
		}
	}
	return names
}

// addHelp adds the flags of a command under the name in its usage line: an unknown
// command prints the help of its parent.
func (s surface) addHelp(t *testing.T, program string, path []string) string {
	t.Helper()
	help := output(t, program, append(slices.Clone(path), "--help")...)
	_, usage, found := strings.Cut(help, "Usage:")
	require.True(t, found, help)
	command := strings.Join(strings.Fields(usage)[:1+len(path)], " ")
	for _, pattern := range []string{`(?m)^ +(?:-\w, )?(--[\w-]+)`, `(?m)^ +(-[^h], --[\w-]+)`} {
		for _, flag := range captures(pattern, usage) {
			s.add(command, flag)
		}
	}
	// The help of a command that takes -h HOST does not list the bare -h, so it is tried.
	if output(t, program, append(slices.Clone(path), "-h")...) == help {
		s.add(command, "-h, --help")
	}
	return help
}

// cells splits a Markdown table row that starts with a name in backticks. It returns nil for other lines.
func cells(line string) []string {
	if !strings.HasPrefix(line, "| `") {
		return nil
	}
	return strings.Split(strings.ReplaceAll(line[2:], "`", ""), " | ")
}

func TestConfigurationKeys(t *testing.T) { withLatest(t, compareConfigurationKeys) }

func compareConfigurationKeys(t *testing.T, p pair) {
	keys := func(tree binaries.Tree) surface {
		s, table := surface{}, "top"
		for line := range strings.Lines(output(t, tree.Daemon(), "reference")) {
			if heading := captures("^#+ `(\\[.*\\])`", line); heading != nil {
				table = heading[0]
			} else if strings.HasPrefix(line, "## Top") {
				table = "top"
			}
			row := cells(line)
			if len(row) < 4 {
				continue
			}
			key, kind, preset, meaning := row[0], row[1], row[2], row[3]
			for spelling := range strings.SplitSeq(key, ", ") {
				s.add(table, spelling)
			}
			if strings.Contains(line, "| `"+preset+"` |") {
				s.add(table, key, "default", preset)
			}
			if _, values, _ := strings.Cut(meaning, "Values:"); kind == "enum" {
				for _, value := range captures(`([\w-]+)`, values) {
					s.add(table, key, "accepts", value)
				}
			}
		}
		return s
	}
	requireKept(t, keys(p.released), keys(p.current), "[cluster.NAME] quorum accepts majority_of_all")
}

// The page lists metrics that one scrape does not show. A test of package api holds it to the code.
func TestMetrics(t *testing.T) { withLatest(t, compareMetrics) }

func compareMetrics(t *testing.T, p pair) {
	metrics := func(tree binaries.Tree) surface {
		s := surface{}
		for line := range strings.Lines(readFile(t, tree.Root, "docs/reference/metrics.md")) {
			if row := cells(line); len(row) >= 4 && strings.HasPrefix(row[0], "lockstep_") {
				s.add(row[:3]...)
			}
		}
		return s
	}
	requireKept(t, metrics(p.released), metrics(p.current), "lockstep_faults gauge cluster, code")
}

func TestHookEvents(t *testing.T) { withLatest(t, compareHookEvents) }

func compareHookEvents(t *testing.T, p pair) {
	before, now := surface{}, surface{}
	events, _, _ := strings.Cut(readFile(t, p.released.Root, "docs/reference/hooks.md"), "\n## The fence command")
	for line := range strings.Lines(events) {
		if row := cells(line); row != nil && !strings.HasPrefix(row[0], "LOCKSTEP_") {
			for name := range strings.SplitSeq(row[0], ", ") {
				before.add(strings.Fields(name)[0]) // words may follow, as in "fault_raised for one server"
			}
		}
	}
	for _, name := range publish.Names() {
		now.add(name)
	}
	requireKept(t, before, now, "failover_done")
}

// These are the variables of lockstepctl and of the fence and rebuild commands.
// Those of hooks are compared in a running daemon.
func TestEnvironmentVariables(t *testing.T) { withLatest(t, compareEnvironmentVariables) }

func compareEnvironmentVariables(t *testing.T, p pair) {
	variables := func(tree binaries.Tree) surface {
		s := surface{}
		args := []string{"-rhoE", "--include=*.go", "--exclude=*_test.go", "--exclude-dir=test", `"LOCKSTEP_[A-Z_]+`}
		for _, dir := range []string{"cmd", "monitor", "internal"} {
			args = append(args, filepath.Join(tree.Root, dir))
		}
		for _, name := range captures(`([A-Z_]+)`, output(t, "grep", args...)) {
			s.add(name)
		}
		return s
	}
	requireKept(t, variables(p.released), variables(p.current), "LOCKSTEP_DONOR_ADDRESS")
}
