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
	"github.com/lockstep-ha/lockstep/monitor/events"
)

const (
	monitoringPage = "../../docs/setup/monitoring.md"
	mailbox        = "mails.log"
)

var (
	hookExample = regexp.MustCompile("(?s)```toml\n(\\[\\[hook]].*?)```")
	mailCommand = regexp.MustCompile(`(?m)^command = \["[^"]*/mail\.sh".*$`)
)

// mailHooks returns the manual's mail hook as TOML. Only its command differs: it appends the event to a file.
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
	require.Len(t, hooks, 1, "the hooks of %s that run mail.sh", monitoringPage)
	return hooks[0]
}

// mail is an event that a mail hook has received.
type mail struct {
	Time                                 time.Time
	Monitor, Event, Server, Code, Reason string
	PrimaryMonitor                       bool `json:"primary_monitor"`
}

func (m mail) String() string {
	return fact(m.Time.Local().Format("15:04:05.000"), m.Monitor, m.Event, m.Server, m.Code, "("+m.Reason+")")
}

// period is the time from the beginning of an event to that of the next.
type period struct {
	event
	began time.Time
}

func (l *life) now() *period { return &l.periods[len(l.periods)-1] }

// mailsSince returns the mails about what the daemons have seen since a time.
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

// countMails checks the mails of all events so far, because a hook may run after its event has ended.
func (l *life) countMails() {
	l.t.Helper()
	needless := l.needlessMails()
	require.Empty(l.t, strings.Join(needless, "\n"), "%d needless mails", len(needless))
}

func (l *life) needlessMails() (needless []string) {
	l.t.Helper()
	mails := l.mailsSince(l.t, time.Time{})
	for _, p := range slices.Backward(l.periods) {
		within := func(m mail) bool { return !m.Time.Before(p.began) }
		counts := map[string]int{}
		for _, m := range mails {
			if !within(m) {
				continue
			}
			kind := m.Event
			if strings.HasPrefix(m.Reason, "Transactions were undone.") { // this mail is needed beside an open alarm
				kind = "undone"
			}
			if p.leaderless { // each daemon speaks for itself
				kind += m.Monitor
			}
			// A freeze is repeated, with its failover, until it leads to a flashback.
			if counts[kind]++; p.quiet || counts[kind] > 1 && m.Event != "failover_done" {
				needless = append(needless, p.name+": "+m.String())
			}
		}
		mails = slices.DeleteFunc(mails, within)
	}
	return needless
}

// awaitAllClear keeps the incident of this event apart from that of the next. A secondary that was killed owes nothing.
func (l *life) awaitAllClear() {
	l.t.Helper()
	for _, alarm := range l.mailsSince(l.t, l.now().began) {
		if alarm.Event != events.Alarm || !alarm.PrimaryMonitor && alarm.Time.Before(l.allStartedAt) {
			continue
		}
		suite.Eventually(l.t, func(t testing.TB) bool {
			return slices.ContainsFunc(l.mailsSince(t, alarm.Time), func(m mail) bool {
				return m.Event == events.AllClear && (m.PrimaryMonitor && alarm.PrimaryMonitor || m.Monitor == alarm.Monitor)
			})
		}, patience, poll, "the all-clear for %s", alarm)
		l.awaitStoredIncident(false)
	}
}

// awaitStoredIncident waits until a successor of the primary monitor would not repeat the last mail.
func (l *life) awaitStoredIncident(open bool) {
	l.t.Helper()
	suite.Eventually(l.t, func(t testing.TB) bool {
		return open == (l.primary.MustQuery(t, "SELECT COUNT(*) FROM lockstep.state WHERE name = 'incident' AND value <> '{}'") == "1")
	}, patience, poll, "the row of the incident")
}

// awaitMail returns the first such mail of the current event.
func (l *life) awaitMail(event string) (found mail) {
	l.t.Helper()
	suite.Eventually(l.t, func(t testing.TB) bool {
		return slices.ContainsFunc(l.mailsSince(t, l.now().began), func(m mail) bool {
			found = m
			return m.Event == event
		})
	}, patience, poll, "the mail %s", event)
	return found
}
