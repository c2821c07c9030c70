package sim

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor"
)

var updateMessages = flag.Bool("update", false, "write "+messagesFile+" again")

const messagesFile = "testdata/messages.txt"

// telling is what one monitor tells the operator in a situation.
type telling struct {
	view monitor.View
	// mail is the alarm that is open then, or the next one.
	mail report.Message
}

// TestMessages keeps all that an operator reads in one file. After -update, read the changes as a tired operator would: a message
// gives the cause, then the consequence once for the whole cluster, then the action with its command set apart.
func TestMessages(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	situations, ctl := messageSituations(), binaries.Current(t).Ctl()
	var texts sync.Map
	t.Run("situations", func(t *testing.T) {
		for title, play := range situations {
			t.Run(title, func(t *testing.T) {
				t.Parallel()
				texts.Store(title, transcript(t, ctl, play(t)))
			})
		}
	})
	var got strings.Builder
	for _, title := range slices.Sorted(maps.Keys(situations)) {
		text, played := texts.Load(title)
		require.True(t, played, title)
		fmt.Fprintf(&got, "======== %s\n%s\n", title, text)
	}
	if *updateMessages {
		require.NoError(t, os.WriteFile(messagesFile, []byte(got.String()), 0o600))
	}
	want, err := os.ReadFile(messagesFile)
	require.NoError(t, err)
	require.Equal(t, string(want), got.String(), "if the change is right, run this test with -update")
}

// messageSituations are the incidents, the common outages and the verdict's cases, by title.
func messageSituations() map[string]func(*testing.T) []telling {
	all := map[string]func(*testing.T) []telling{}
	for _, in := range incidents {
		all["Incident "+in.name+". "+in.story] = in.play
	}
	for name, outage := range commonOutages {
		all["Outage: "+name] = func(t *testing.T) []telling {
			c := outage.startCluster(t, "MariaDB")
			outage.cause(t, c)
			c.rest()
			return listen(c.pass, c.monitors[0].View)
		}
	}
	for name, layout := range serverCases {
		for _, x := range layout.cases {
			all["Verdict "+x.name()+", "+name] = func(t *testing.T) []telling {
				s := newSimScene(t, layout.change)
				x.provoke(t, s)
				return listen(s.pass, s.view)
			}
		}
	}
	boottime.AllowVirtual()
	for _, x := range connectionCases {
		all["Verdict "+x.name()+", connections"] = func(t *testing.T) (out []telling) {
			synctest.Test(t, func(t *testing.T) {
				s := newWireScene(t)
				x.provoke(t, s)
				out = listen(s.pass, s.view)
			})
			return out
		}
	}
	return all
}

func (in incident) play(t *testing.T) []telling {
	d := NewDrill(t, cmp.Or(in.servers, 3))
	in.cause(d)
	d.Pass(cmp.Or(in.after, 30*time.Second))
	views := []func() monitor.View{func() monitor.View { return d.View("m1") }}
	if in.both {
		views = append(views, func() monitor.View { return d.View("m2") })
	}
	all := listen(d.Pass, views...)
	if in.code != "" {
		require.True(t, slices.ContainsFunc(all[0].view.Diagnoses, func(d monitor.Diagnosis) bool { return d.Code == in.code }), in.code)
	}
	return all
}

// mailPatience outlasts the grace of a fault, and leaves out the reminders of planned work.
const mailPatience = report.FaultGrace + 15*time.Second

// listen takes the monitors' present views, and then waits for their alarms.
func listen(pass func(time.Duration), views ...func() monitor.View) []telling {
	all := make([]telling, len(views))
	for i, view := range views {
		all[i].view = view().WithReport()
	}
	for waited := time.Duration(0); waited < mailPatience && slices.ContainsFunc(all, telling.awaitsMail); waited += time.Second {
		for i, view := range views {
			if alarm := view().Alarm; alarm.Open && all[i].awaitsMail() {
				all[i].mail = alarm
			}
		}
		pass(time.Second)
	}
	return all
}

func (x telling) awaitsMail() bool { return x.mail.Text == "" }

// transcript runs status and explain against a daemon that serves each view, and adds the mail.
func transcript(t *testing.T, ctl string, all []telling) string {
	t.Helper()
	var text strings.Builder
	for _, x := range all {
		url, name := serveView(t, x.view), x.view.Monitor.Name
		for _, command := range []string{"status", "explain"} {
			cmd := exec.CommandContext(t.Context(), ctl, command)
			cmd.Env = []string{"LOCKSTEP_SERVER=" + url} // the remedies would repeat --server, with its random port
			out, err := cmd.CombinedOutput()
			require.NotNil(t, cmd.ProcessState, "%v", err)
			fmt.Fprintf(&text, "\n-------- %s$ lockstepctl %s (exit code %d)\n%s", name, command, cmd.ProcessState.ExitCode(), out)
		}
		if x.awaitsMail() {
			fmt.Fprintf(&text, "\n-------- %s sends no mail within %v\n", name, mailPatience)
		} else {
			fmt.Fprintf(&text, "\n-------- %s mails: %s\n%s\n", name, human.Summary(x.mail.Summary), x.mail.Text)
		}
	}
	steady := nextAttempt.ReplaceAllString(clockTime.ReplaceAllString(text.String(), "2001-09-09 01:47:40"), "the next is in 2s")
	return connectionID.ReplaceAllString(steady, "$1 77")
}

// These are replaced, so that a change in timing leaves the file as it is.
var (
	clockTime    = regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d`)
	connectionID = regexp.MustCompile(`\b(connection|KILL) \d+`)
	nextAttempt  = regexp.MustCompile(`the next is in [\d.]+m?s`)
)

func serveView(t *testing.T, v monitor.View) (url string) {
	t.Helper()
	mux := http.NewServeMux()
	for path, answer := range map[string]any{"/v1/clusters": map[string]any{"clusters": []monitor.View{v}}, "/v1/clusters/{name}": v} {
		body, err := json.Marshal(answer)
		require.NoError(t, err)
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write(body)
		})
	}
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}
