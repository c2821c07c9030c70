package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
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
			log := zerolog.New(formatted(io.MultiWriter(&plain, journal{&prefixed}), format, false)).With().Timestamp().Logger()
			log.WithLevel(level).Msg("1 INF\n<0>text")
			require.Equal(t, prefix+plain.String(), prefixed.String())
		}
	}
}

func TestOnlyTheJournalGetsPriorities(t *testing.T) {
	for _, toJournal := range []bool{true, false} {
		dir := t.TempDir()
		log, err := os.Create(filepath.Join(dir, "log"))
		require.NoError(t, err)
		t.Setenv("JOURNAL_STREAM", map[bool]string{true: streamID(log), false: "1:1"}[toJournal])
		path := filepath.Join(dir, "lockstep.toml")
		require.NoError(t, os.WriteFile(path, []byte("one = 1\ntwo = 2\n"), 0o600))
		require.Equal(t, exitConfig, run(t.Context(), []string{"--config", path}, io.Discard, log))
		require.NoError(t, log.Close())
		text, err := os.ReadFile(log.Name())
		require.NoError(t, err)
		require.Greater(t, strings.Count(string(text), "\n"), 1)
		for line := range strings.Lines(string(text)) {
			require.Equal(t, toJournal, strings.HasPrefix(line, "<3>"), line)
		}
	}
}
