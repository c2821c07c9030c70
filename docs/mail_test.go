package docs

import (
	"bytes"
	"encoding/base64"
	"io"
	"maps"
	"net/mail"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The life test runs the first of these hooks.
func TestNotifyingHooksHaveTheSameEvents(t *testing.T) {
	for _, file := range []string{
		"setup/monitoring.md", "start/production.md", "../deploy/ansible/roles/lockstep/defaults/main.yml",
		"../examples/config/two-sites.toml",
	} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		lists := regexp.MustCompile(`\bevents = \[[^\]]*]`).FindAllString(string(text), -1)
		require.NotEmpty(t, lists, file)
		for _, list := range lists {
			require.Equal(t, `events = ["alarm", "all_clear", "failover_done", "failover_failed"]`, list, file)
		}
		require.NotContains(t, string(text), "only_primary_monitor = true", file)
	}
}

// runMailScript returns the mail that the packaged script gives to curl.
func runMailScript(t *testing.T, from, to string, env ...string) *mail.Message {
	t.Helper()
	script := read(t, "../deploy/hooks/mail.sh")
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "curl() { cat; }\n"+script, "mail.sh", "smtp://unused", from, to)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, env...)
	raw, err := cmd.Output()
	require.NoError(t, err)
	for line := range bytes.Lines(raw) {
		require.Regexp(t, `^[ -~]{0,998}\n$`, string(line))
	}
	m, err := mail.ReadMessage(bytes.NewReader(raw))
	require.NoError(t, err)
	require.ElementsMatch(t, slices.Collect(maps.Keys(m.Header)),
		[]string{"From", "To", "Date", "Subject", "Message-Id", "Mime-Version", "Content-Type", "Content-Transfer-Encoding"})
	_, err = m.Header.Date()
	require.NoError(t, err)
	return m
}

func TestMailScriptHasASubject(t *testing.T) {
	for summary, want := range map[string]string{
		"No writes: db1 is down": "main: alarm db1 - No writes: db1 is down",
		"":                       "main: alarm db1", // an older daemon
	} {
		m := runMailScript(t, "a@example.com", "b@example.org",
			"LOCKSTEP_CLUSTER=main", "LOCKSTEP_EVENT=alarm", "LOCKSTEP_EVENT_SERVER=db1", "LOCKSTEP_SUMMARY="+summary)
		require.Equal(t, want, m.Header.Get("Subject"))
		require.Regexp(t, `^<\w+\.\d+@example\.com>$`, m.Header.Get("Message-Id"))
	}
}

func TestMailScriptSendsAnyText(t *testing.T) {
	text := "größe \\n %s $(false) *\r\nBcc: c@example.com\n\n.\nEND\n\x1b[2J" + strings.Repeat("x", 64<<10)
	var env []string
	for _, name := range []string{"CLUSTER", "EVENT_SERVER", "SUMMARY", "REASON"} {
		env = append(env, "LOCKSTEP_"+name+"="+text)
	}
	m := runMailScript(t, text, text, append(env, "LOCKSTEP_MONITOR=m1", "LOCKSTEP_TIME=noon")...)
	body, err := io.ReadAll(base64.NewDecoder(base64.StdEncoding, m.Body))
	require.NoError(t, err)
	require.Equal(t, text+"\n\nPrimary: none. Reported by m1 at noon.\n", string(body))
}

func TestMailScriptPassesOptionsToCurl(t *testing.T) {
	script := "curl() { printf '<%s>' \"$@\"; }\n" + read(t, "../deploy/hooks/mail.sh")
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script, "mail.sh", "smtp://unused", "a@b", "c@d", "--netrc-file", "a b")
	out, err := cmd.Output()
	require.NoError(t, err)
	require.Contains(t, string(out), "<--mail-rcpt><c@d><--netrc-file><a b>")
}
