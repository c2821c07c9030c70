// The mails that the manual's hooks send.

package life

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

const (
	monitoringPage = "../../docs/setup/monitoring.md"
	mailbox        = "mails.log"
)

var (
	hookExample = regexp.MustCompile("(?s)```toml\n(\\[\\[hook]].*?)```")
	mailCommand = regexp.MustCompile(`(?m)^command = \["[^"]*/lockstep-mail".*$`)
)

// mailHooks returns the manual's mail hooks as TOML. Only their command differs: it appends the event to a file.
func mailHooks(t *testing.T, file string) string {
	t.Helper()
	page, err := os.ReadFile(monitoringPage)
	require.NoError(t, err)
	command := fmt.Sprintf("command = [%q, %q, %q, %q]", "/bin/sh", "-c", `printf '%s\n' "$(cat)" >>"$0"`, file)
	var hooks []string
	for _, example := range hookExample.FindAllStringSubmatch(string(page), -1) {
		if mailCommand.MatchString(example[1]) {
			hooks = append(hooks, mailCommand.ReplaceAllLiteralString(example[1], command))
		}
	}
	require.NotEmpty(t, hooks, "%s has no hook that runs lockstep-mail", monitoringPage)
	return strings.Join(hooks, "\n")
}

// mail is an alarm: an event that a mail hook has received.
type mail struct {
	Time                                 time.Time
	Monitor, Event, Server, Code, Reason string
}

func (m mail) String() string {
	return fact(m.Time.Local().Format("15:04:05.000"), m.Monitor, m.Event, m.Server, m.Code, "("+m.Reason+")")
}

// allClears can end the alarm of an earlier event.
var allClears = []string{"replica_returned", "fault_cleared", "outage_ended"}

// period is the time from the beginning of an event to that of the next.
type period struct {
	event
	began time.Time
}

func (l *life) now() *period { return &l.periods[len(l.periods)-1] }

// mailsSince returns the alarms about what the daemons have seen since a time.
func (l *life) mailsSince(t testing.TB, since time.Time) (mails []mail) {
	t.Helper()
	for line := range strings.Lines(l.read(mailbox)) {
		if !strings.HasSuffix(line, "\n") {
			break // it is being written
		}
		var m mail
		require.NoError(t, json.Unmarshal([]byte(line), &m), line)
		if !m.Time.Before(since) {
			mails = append(mails, m)
		}
	}
	return mails
}

// requireQuiet checks the alarms of all events so far, because a hook may run after its event has ended.
func (l *life) requireQuiet() {
	l.t.Helper()
	var needless []string
	for _, m := range l.mailsSince(l.t, time.Time{}) {
		for _, p := range slices.Backward(l.periods) {
			if m.Time.Before(p.began) {
				continue
			}
			if p.quiet && !slices.Contains(allClears, m.Event) {
				needless = append(needless, p.name+": "+m.String())
			}
			break
		}
	}
	require.Empty(l.t, strings.Join(needless, "\n"), "planned work has sent %d alarms", len(needless))
}

// awaitMail shows that the hooks work, so that silence during planned work means something.
func (l *life) awaitMail(event string) {
	l.t.Helper()
	suite.Eventually(l.t, func(t testing.TB) bool {
		return slices.ContainsFunc(l.mailsSince(t, l.now().began), func(m mail) bool { return m.Event == event })
	}, patience, poll, "the mail %s", event)
}
