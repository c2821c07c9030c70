package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestJournalGetsThePriorityOfEachLine(t *testing.T) {
	defer zerolog.SetGlobalLevel(zerolog.GlobalLevel())
	zerolog.SetGlobalLevel(zerolog.DebugLevel)
	prefixes := map[zerolog.Level]string{
		zerolog.DebugLevel: "<7>", zerolog.InfoLevel: "<6>", zerolog.WarnLevel: "<4>", zerolog.ErrorLevel: "<3>", zerolog.NoLevel: "<6>",
	}
	for _, format := range []string{"json", "console"} {
		for level, prefix := range prefixes {
			var plain, prefixed strings.Builder
			log := zerolog.New(formatted(io.MultiWriter(&plain, journalWriter{&prefixed}), format, false)).With().Timestamp().Logger()
			log.WithLevel(level).Msg("1 INF\n<0>text")
			require.Equal(t, prefix+plain.String(), prefixed.String())
		}
	}
}

// A process inherits JOURNAL_STREAM even if its output is redirected, so the variable must name standard error itself.
func TestOnlyTheJournalGetsPriorities(t *testing.T) {
	const configEnv = "LOCKSTEP_TEST_JOURNAL_CONFIG"
	if path := os.Getenv(configEnv); path != "" { // the child process
		os.Args = []string{"lockstepd", "--config", path}
		main()
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "lockstep.toml")
	require.NoError(t, os.WriteFile(path, []byte("one = 1\ntwo = 2\n"), 0o600))
	log, err := os.OpenFile(filepath.Join(dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	require.NoError(t, err)
	defer log.Close()
	var stat unix.Stat_t
	require.NoError(t, unix.Stat(log.Name(), &stat))
	logStream := fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)

	for stream, toJournal := range map[string]bool{logStream: true, "1:1": false, "malformed": false, "": false} {
		require.NoError(t, log.Truncate(0))
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env, child.Stderr = append(os.Environ(), configEnv+"="+path, "JOURNAL_STREAM="+stream), log
		require.Error(t, child.Run())
		require.Equal(t, exitConfig, child.ProcessState.ExitCode())
		text, err := os.ReadFile(log.Name())
		require.NoError(t, err)
		require.Greater(t, strings.Count(string(text), "\n"), 1)
		for line := range strings.Lines(string(text)) {
			require.Equal(t, toJournal, strings.HasPrefix(line, "<3>"), "JOURNAL_STREAM=%s: %s", stream, line)
		}
	}
}
