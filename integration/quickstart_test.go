package integration

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// freePrefix returns the digits before the last one of ten ports that are free.
func freePrefix(t *testing.T) string {
	t.Helper()
	first, err := testdb.ReservePorts(10)
	require.NoError(t, err)
	return strconv.Itoa(first / 10)
}

// shape replaces what differs from run to run: numbers, durations, versions, spaces.
func shape(out string) string {
	out = regexp.MustCompile(`answered .*`).ReplaceAllString(out, "answered")
	out = regexp.MustCompile(`\d+(\.\d+)?(ns|µs|ms|s)\b`).ReplaceAllString(out, "TIME")
	out = regexp.MustCompile(`\d+-\d+-\d+`).ReplaceAllString(out, "GTID")
	return strings.TrimSpace(regexp.MustCompile(`[ -]{2,}| - `).ReplaceAllString(out, " "))
}

// TestQuickStart runs the commands of docs/quickstart.md, and compares what they print.
func TestQuickStart(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"mariadbd", "mariadb-install-db", "mariadb-admin", "mariadb", "bash"} {
		if _, err := exec.LookPath(program); err != nil {
			if os.Getenv("CI") != "" {
				t.Fatalf("%s is not installed", program)
			}
			t.Skipf("SKIPPED: %s is not installed", program)
		}
	}
	dir, bin := t.TempDir(), binaries.Current(t).Dir()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	t.Cleanup(func() {
		pids, _ := filepath.Glob(filepath.Join(dir, "*.pid"))
		for _, path := range pids {
			text, _ := os.ReadFile(path)
			if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && pid > 1 {
				exe, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
				if strings.Contains(string(exe), dir) || strings.Contains(string(exe), ".toml") {
					_ = syscall.Kill(pid, syscall.SIGKILL)
				}
			}
		}
	})
	page, err := os.ReadFile("../docs/quickstart.md")
	require.NoError(t, err)
	prefix := freePrefix(t)
	text := strings.NewReplacer("340", prefix, "8990", prefix+"8", "8991", prefix+"9").Replace(string(page))
	blocks := regexp.MustCompile("(?ms)^```(sh|text)\n(.*?)^```").FindAllStringSubmatch(text, -1)
	require.Greater(t, len(blocks), 12)
	last := ""
	for _, b := range blocks {
		if b[1] == "text" {
			require.Equal(t, shape(b[2]), shape(last))
			continue
		}
		cmd := exec.CommandContext(ctx, "bash", "-e", "-c", b[2])
		cmd.Dir, cmd.WaitDelay = dir, 5*time.Second
		cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
		got, err := cmd.Output()
		require.NoError(t, err, "%s\n%s", b[2], got)
		last = string(got)
	}
}
