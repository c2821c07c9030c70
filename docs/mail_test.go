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
	require.Contains(t, curlArguments(t, "db1", "smtp://unused", "a@b", "c@d", "--netrc-file", "a b"),
		"<--mail-from><a@b><--mail-rcpt><c@d><--netrc-file><a b>")
}

// curlArguments returns the arguments that the packaged script gives to curl on a host. The resolver calls that host db1.example.com.
func curlArguments(t *testing.T, host string, args ...string) string {
	t.Helper()
	script := "curl() { printf '<%s>' \"$@\"; }; uname() { echo " + host + "; }; timeout() { echo db1.example.com; }\n" +
		read(t, "../deploy/hooks/mail.sh")
	cmd := exec.CommandContext(t.Context(), "sh", "-c")
	cmd.Args = slices.Concat(cmd.Args, []string{script, "mail.sh"}, args)
	out, err := cmd.Output()
	require.NoError(t, err)
	return string(out)
}

func TestMailScriptTakesNamesAndSeveralRecipients(t *testing.T) {
	const from, to = "Lockstep <l@example.com>", `a@example.org,b@example.org, "Doe, \"J.\" <x>" <j@example.org> , On call <o@example.org>`
	require.Contains(t, curlArguments(t, "db1", "smtp://unused", from, to+","), "<--mail-from><l@example.com><--mail-rcpt-allowfails>"+
		"<--mail-rcpt><o@example.org><--mail-rcpt><j@example.org><--mail-rcpt><b@example.org><--mail-rcpt><a@example.org><--upload-file>")

	m := runMailScript(t, from, to)
	require.Equal(t, from, m.Header.Get("From"))
	recipients, err := m.Header.AddressList("To")
	require.NoError(t, err)
	require.Len(t, recipients, 4)
	require.Regexp(t, `^<\w+\.\d+@example\.com>$`, m.Header.Get("Message-Id"))
}

func TestMailScriptGreetsWithTheFullName(t *testing.T) {
	for _, c := range []struct{ host, url, want string }{
		{"db1", "smtp://relay:587", "smtp://relay:587/db1.example.com"},
		{"db1.example.net", "smtps://relay/", "smtps://relay/db1.example.net"},
		{"db2", "smtp://relay", "smtp://relay/db2"},
		{"db1", "smtp://relay/chosen.example.org", "smtp://relay/chosen.example.org"},
	} {
		require.Contains(t, curlArguments(t, c.host, c.url, "a@b", "c@d"), "<--url><"+c.want+">")
	}
}
