package main

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/logsink"
)

// answers waits until a daemon answers a path with a status.
func answers(t *testing.T, url string, status int) {
	t.Helper()
	require.Eventually(t, func() bool {
		resp, err := http.Get(url)
		if err != nil {
			return false
		}
		_ = resp.Body.Close()
		return resp.StatusCode == status
	}, time.Minute, 20*time.Millisecond)
}

// TestLogIsNotTaken: whoever reads the log of a daemon reads no more.
func TestLogIsNotTaken(t *testing.T) {
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{})
	addr := "127.0.0.1:" + strconv.Itoa(testdb.FreePort(t))
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	require.NoError(t, os.WriteFile(path, []byte(strings.Replace(configText(c, ""), `listen = ""`, `listen = "`+addr+`"`, 1)), 0o600))
	r, w, err := os.Pipe()
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan int, 1)
	go func() { done <- run(ctx, []string{"--config", path}, os.Stdout, w) }()
	url := "http://" + addr + "/primary"
	answers(t, url, http.StatusOK)
	full := make(chan struct{})
	go func() {
		defer close(full)
		_, _ = w.Write(make([]byte, 1<<20)) // more than a pipe holds
	}()
	require.NoError(t, c.Servers[0].Kill())
	answers(t, url, http.StatusServiceUnavailable)
	require.NoError(t, c.Servers[0].Restart(t.Context()))
	answers(t, url, http.StatusOK)
	cancel()
	require.Equal(t, exitOK, <-done)
	require.NoError(t, r.Close())
	<-full
}

// TestLogReaderIsGone runs the daemon as a process of its own.
func TestLogReaderIsGone(t *testing.T) {
	const child = "LOCKSTEPD_TEST_CONFIG"
	if path := os.Getenv(child); path != "" {
		os.Exit(run(t.Context(), []string{"--config", path}, os.Stdout, os.Stderr))
	}
	addr := "127.0.0.1:" + strconv.Itoa(testdb.FreePort(t))
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	require.NoError(t, os.WriteFile(path, []byte("[http]\nlisten = \""+addr+"\"\n[cluster.main]\nuser = \"u\"\npassword = \"\"\n[[cluster.main.server]]\nname = \"s1\"\naddress = \"127.0.0.1:1\"\n"), 0o600))
	r, w, err := os.Pipe()
	require.NoError(t, err)
	require.NoError(t, r.Close())
	cmd := exec.Command(os.Args[0], "-test.run=^TestLogReaderIsGone$")
	cmd.Env, cmd.Stderr = append(os.Environ(), child+"="+path), w
	require.NoError(t, cmd.Start())
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	require.NoError(t, w.Close())
	answers(t, "http://"+addr+"/healthz", http.StatusOK)
}

func TestConsoleLogHasNoControls(t *testing.T) {
	const text = "a\x1b[2J\nb\u009b\u202e"
	var out strings.Builder
	w := logsink.NewWriter(&out)
	log := newLogger(&config.File{LogLevel: "info", LogFormat: "console"}, w)
	log.Warn().Str("user", text).Strs("warnings", []string{text}).Msg(text)
	w.Flush()
	require.Equal(t, 3, strings.Count(out.String(), "a?[2J b??"), out.String())
	require.NotContains(t, out.String(), "\x1b")
	require.Equal(t, 1, strings.Count(out.String(), "\n"))
}

func TestOnlyATerminalGetsColourAndLosesRepetitions(t *testing.T) {
	t.Setenv("NO_COLOR", "") // restores the variable after the test
	require.NoError(t, os.Unsetenv("NO_COLOR"))
	defer zerolog.SetGlobalLevel(zerolog.GlobalLevel())
	for _, c := range []struct {
		format, term, level string // term is "" for a file
		colour, repetition  bool
	}{
		{"console", "", "info", false, true},
		{"auto", "", "info", false, true},
		{"json", "xterm", "info", false, true},
		{"auto", "xterm", "info", true, false},
		{"console", "dumb", "info", false, false},
		{"console", "xterm", "warn", true, true},
	} {
		t.Setenv("TERM", c.term)
		setLevel(&config.File{LogLevel: c.level})
		var out strings.Builder
		log := zerolog.New(formatted(&out, c.format, c.term != ""))
		log.Warn().Msg("first \x1b[2J \"repeats\":\"fault\"")
		log.Warn().Str("repeats", "fault").Msg("second")
		require.Contains(t, out.String(), "first", c)
		require.NotContains(t, out.String(), "\x1b[2J", c)
		require.Equal(t, c.colour, strings.Contains(out.String(), "\x1b"), c)
		require.Equal(t, c.repetition, strings.Contains(out.String(), "second"), c)
	}
}
