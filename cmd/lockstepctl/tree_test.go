package main

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

// leaves returns the commands without subcommands, also the hidden ones.
func leaves(cmd *cobra.Command) (all []*cobra.Command) {
	if !cmd.HasSubCommands() {
		return []*cobra.Command{cmd}
	}
	for _, sub := range cmd.Commands() {
		all = append(all, leaves(sub)...)
	}
	return all
}

func spelling(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), "lockstepctl ")
}

func visible(cmd *cobra.Command) bool { return cmd == nil || !cmd.Hidden && visible(cmd.Parent()) }

// invoke runs a command with the arguments that its usage line requires, for the cluster shop.
func invoke(t *testing.T, cmd *cobra.Command, flags ...string) result {
	t.Helper()
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	if cmd.Flags().Lookup("yes") != nil {
		flags = append(flags, "--yes")
	}
	if cmd.Flags().Lookup("wait-timeout") != nil {
		flags = append([]string{"--wait-timeout=200ms"}, flags...)
	}
	required := regexp.MustCompile(`\[[^]]*]+|\|\S+`).ReplaceAllString(strings.TrimPrefix(cmd.Use, cmd.Name()), "")
	required = strings.NewReplacer("MONITOR", "shop", "SERVER", "s2", "NAME", "s2", "OTHER", "s3", "HOST:PORT", "127.0.0.1:1",
		"PROGRAM", "true", "DIRECTORY", t.TempDir()).Replace(required)
	return ctl(t, slices.Concat(strings.Fields(spelling(cmd)), flags, strings.Fields(required))...)
}

// forCommands runs a subtest for each command that has a scope when it is given --config.
func forCommands(t *testing.T, of scope, test func(*testing.T, *cobra.Command)) {
	t.Helper()
	for _, cmd := range leaves(newRoot(&app{})) {
		if (&app{config: "given"}).scopeOf(cmd) == of && cmd.Name() != "mariadb-dump" { // which needs two servers
			t.Run(spelling(cmd), func(t *testing.T) { test(t, cmd) })
		}
	}
}

func TestNoCommandReachesAnotherCluster(t *testing.T) {
	forCommands(t, onDaemon, func(t *testing.T, cmd *cobra.Command) {
		s := newStub(t, http.StatusOK, monitor.Reply{})
		staging := configFile(t, s.url, "shop", "127.0.0.1:1")
		for _, flags := range [][]string{{"--config", staging}, {"--config", staging, "--cluster=shop", "--server", s.url}} {
			r := invoke(t, cmd, append(flags, patient(cmd)...)...)
			require.NotEqual(t, exitOK, r.code)
			require.Contains(t, r.stdout+r.stderr, "monitors another cluster")
		}
		r := invoke(t, cmd, "--cluster=depot", "--server", s.url)
		require.NotEqual(t, exitOK, r.code)
		require.Regexp(t, `404|"depot"|not within`, r.stdout+r.stderr)
		require.Equal(t, exitUsage, invoke(t, cmd, "--config=", "--server", s.url).code)
		require.Empty(t, s.sent())
	})
}

// patient keeps a wait from ending before the daemon has answered.
func patient(cmd *cobra.Command) []string {
	if family(cmd) == "wait" {
		return []string{"--wait-timeout=1m"}
	}
	return nil
}

func TestCommandsFindTheirFile(t *testing.T) {
	missing := defaultConfig
	t.Cleanup(func() { defaultConfig = missing })
	defaultConfig = configFile(t, "127.0.0.1:1", "production", "127.0.0.1:1")
	staging := configFile(t, "127.0.0.1:1", "staging", "127.0.0.1:1")
	forCommands(t, onFile, func(t *testing.T, cmd *cobra.Command) {
		require.Regexp(t, `cluster.* production\n`, invoke(t, cmd, "--cluster=depot").stderr)
		require.Contains(t, invoke(t, cmd, "--cluster=depot", "--server=127.0.0.1:1").stderr, "give --config")
		r := invoke(t, cmd, "--cluster=depot", "--server=127.0.0.1:1", "--config", staging)
		require.Regexp(t, `--server has no effect.*\n.*cluster.* staging\n`, r.stderr)
	})
}

func TestFlagsWithoutEffectAreReported(t *testing.T) {
	forCommands(t, onNothing, func(t *testing.T, cmd *cobra.Command) {
		r := invoke(t, cmd, "--cluster=shop", "--config=x", "--watch")
		require.Equal(t, exitOK, r.code)
		require.Equal(t, 3, strings.Count(r.stderr, "has no effect"), r.stderr)
	})
	forCommands(t, onNewCluster, func(t *testing.T, cmd *cobra.Command) {
		require.Contains(t, invoke(t, cmd, "--cluster=shop", "--config=x").stderr, "nor --config")
	})
}

func TestEveryChangeHasADryRun(t *testing.T) {
	onlyReads := regexp.MustCompile(`^(check|completion|explain|grants|history|init|list|man|primary|server list|show|status|timing|` +
		`topology|version|wait)\b|fetch-cmd-result$`)
	for _, cmd := range slices.DeleteFunc(leaves(newRoot(&app{})), forPrograms) {
		require.Equal(t, onlyReads.MatchString(spelling(cmd)), cmd.Flags().Lookup("dry-run") == nil, spelling(cmd))
	}
	forCommands(t, onDaemon, func(t *testing.T, cmd *cobra.Command) {
		s := newStub(t, http.StatusOK, monitor.Reply{})
		if onlyReads.MatchString(spelling(cmd)) {
			invoke(t, cmd, "--server", s.url)
			require.Empty(t, s.sent())
			return
		}
		r := invoke(t, cmd, "--dry-run", "--server", s.url)
		require.True(t, r.code == exitOK || cmd.Name() == "rolling", r.stderr) // rolling waits for the stub to probe
		for _, sent := range s.sent() {
			require.True(t, sent.DryRun)
		}
	})
}

func TestHelpNamesEachCommandOnce(t *testing.T) {
	listed, common := []string{"completion", "version"}, 0
	for _, g := range helpGroups {
		listed = slices.Concat(listed, g.common, g.rare)
		common += len(g.common)
	}
	var offered []string
	for _, cmd := range newRoot(&app{}).Commands() {
		if visible(cmd) {
			offered = append(offered, cmd.Name())
		}
	}
	require.ElementsMatch(t, offered, listed)
	require.LessOrEqual(t, common, 20)
	golden(t, "help.txt", ctl(t, "--help").stdout)
}

func TestCallIsOnlyAnotherSpelling(t *testing.T) {
	root := newRoot(&app{})
	for _, cmd := range leaves(root) {
		if cmd.Parent().Name() != "call" {
			continue
		}
		short, _, err := root.Find([]string{cmd.Name()})
		require.NoError(t, err)
		require.True(t, visible(short) && !visible(cmd), spelling(cmd))
		require.Equal(t, cmd.Use, short.Use)
		require.Equal(t, cmd.LocalFlags().FlagUsages(), short.LocalFlags().FlagUsages())
	}
}

// forPrograms reports whether only the build or a shipped script runs a command.
func forPrograms(cmd *cobra.Command) bool { return cmd.Name() == "man" || cmd.Name() == "mariadb-dump" }

func TestMessagesAndManualUseNoHiddenSpelling(t *testing.T) {
	var spellings []string
	for _, cmd := range leaves(newRoot(&app{})) {
		if !visible(cmd) && !forPrograms(cmd) {
			spellings = append(spellings, spelling(cmd))
		}
	}
	pattern := regexp.MustCompile(`lockstepctl (` + strings.Join(spellings, "|") + `)\b`)
	repository := os.DirFS("../..")
	for _, dir := range []string{"README.md", "cmd", "deploy", "docs", "examples", "internal", "monitor", "topology"} {
		require.NoError(t, fs.WalkDir(repository, dir, func(path string, _ fs.DirEntry, err error) error {
			exempt := strings.HasSuffix(path, "_test.go") || path == "docs/setup/migrating.md"
			if err != nil || exempt || !slices.Contains([]string{".go", ".md", ".js", ".yml", ".toml"}, filepath.Ext(path)) {
				return err
			}
			text, err := fs.ReadFile(repository, path)
			require.Empty(t, string(pattern.Find(text)), path)
			return err
		}))
	}
}
