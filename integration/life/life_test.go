// Package life takes one cluster through its whole life with the real programs; see docs/contributing/testing.md.
package life

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

var (
	eventsFlag = flag.String("events", "", "run TestLife with this number of events, or with these events, such as crash,rebuild")
	seedFlag   = flag.Uint64("seed", 1, "chooses the order of the events and their servers")
	layoutFlag = flag.String("layout", "", `with -events: "pair" for two servers, or "witness" for two and a witness; by default three`)
	binFlag    = flag.String("bin", "", "the directory of lockstepd and lockstepctl; by default they are built")
)

const (
	// patience bounds a wait for the cluster, and commandLimit a command, which may restart every server.
	patience     = 3 * time.Minute
	commandLimit = 15 * time.Minute
	poll         = 250 * time.Millisecond
)

// The layouts besides three servers.
const (
	pair            = "pair"
	pairWithWitness = "witness"
)

// TestLife is the long life of 'make life'. Without -events, it runs the short lives of the gate.
func TestLife(t *testing.T) {
	if *eventsFlag != "" {
		require.Empty(t, os.Getenv("LOCKSTEP_IMAGE"), "a container cannot get its drop-in: name an installation directory")
		require.Contains(t, []string{"", pair, pairWithWitness}, *layoutFlag, "-layout")
		events, err := parsePlan(*eventsFlag, *seedFlag)
		require.NoError(t, err)
		if *layoutFlag != "" {
			events = mostlyPair(events)
		}
		live(t, "", *layoutFlag, events)
		return
	}
	liveOnBothFlavors(t, shortLife(*seedFlag, true))
}

func TestShortLivesOutsideTheGate(t *testing.T) { liveOnBothFlavors(t, shortLife(*seedFlag, false)) }

func liveOnBothFlavors(t *testing.T, events []event) {
	t.Helper()
	for _, version := range []string{"11.8", testdb.MySQL} {
		t.Run(version, func(t *testing.T) {
			testdb.NeedVersion(t, version)
			t.Parallel()
			live(t, version, "", events)
		})
	}
}

// life is a cluster with its daemons and its application.
type life struct {
	t        *testing.T
	random   *rand.Rand
	version  string
	layout   string
	dir, bin string

	servers []*testdb.Server // the members that have the data, oldest first
	witness *testdb.Server   // nil in the other layouts
	named   int              // how many names have been given to servers
	primary *testdb.Server   // as of the last check or failover
	daemons []*daemon
	writers []*testdb.Writer
	clients *clients // nil while they are stopped
	history history
	index   *searchIndex // nil while all tables are InnoDB
	systemd binaries.NotifySocket
	periods []period // of the events so far
	// allStartedAt is when all servers and daemons last began to start anew.
	allStartedAt time.Time

	observer observer
	// writersGate is locked to keep the writers of the write ports from sending.
	writersGate sync.RWMutex

	// What the current event permits: a failover, and the remedy for a primary that has kept unconfirmed commits.
	mayFailOver, mayNeedRemedy bool
	// mayFailSwitchover is set if the current event stops servers during a switchover.
	mayFailSwitchover bool
	// compared is set once the daemons' accounts of the current event have been checked.
	compared bool
	// beforeRestart, if set, is called while a command waits for the restart of a server.
	beforeRestart func(*testdb.Server)
}

func live(t *testing.T, version, layout string, events []event) {
	t.Helper()
	l := newLife(t, version)
	l.layout = layout
	l.undergo(0, creation)
	t.Logf("seed %d on %s", *seedFlag, l.primary.MustQuery(t, "SELECT CONCAT(@@version, ', ', @@version_comment)"))
	for i, e := range events {
		l.undergo(i+1, e)
	}
	report, err := l.checkHistory()
	require.NoError(suite.Safety(t), err, report)
	t.Log(report)
	l.concludeClaims()
	for _, d := range l.daemons {
		l.stop(d) // it runs its remaining hooks first
	}
	t.Logf("mails: %d sent, %d needless", len(l.mailsSince(t, time.Time{})), len(l.needlessMails()))
	l.countMails()
}

func newLife(t *testing.T, version string) *life {
	t.Helper()
	testdb.NeedServer(t, testdb.Options{Version: version, Backend: testdb.BackendProcess})
	dir, err := os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "lockstep-life-") // /tmp may be in memory
	require.NoError(t, err)
	l := &life{t: t, random: rand.New(rand.NewPCG(*seedFlag, 1)), version: version, dir: dir, bin: *binFlag}
	l.history.began = time.Now()
	if l.bin == "" {
		l.bin = binaries.Current(t).Dir()
	}
	l.systemd, err = binaries.ListenForNotifications(l.path("notify"))
	require.NoError(t, err)
	l.write(mailbox, "")
	t.Cleanup(l.close)
	return l
}

// undergo runs an event, and checks what must hold after every event.
func (l *life) undergo(number int, e event) {
	began := time.Now()
	l.t.Logf("%s event %d: %s", began.Format(time.TimeOnly), number, e.name)
	l.periods = append(l.periods, period{event: e, began: began})
	l.mayNeedRemedy, l.mayFailOver, l.mayFailSwitchover, l.compared, l.beforeRestart = false, false, false, false, nil
	if e.myISAM {
		l.startIndex()
	}
	e.run(l)
	require.True(l.t, l.compared || e.calm, "the event has not compared the daemons")
	expected := l.primary
	l.awaitHealth()
	healthyAt := time.Now()
	l.deployClients()
	l.requireIntact()
	l.awaitClients(healthyAt)
	l.requireTrueClaims()
	operations := l.operationsSince(began)
	if !l.mayFailOver {
		require.Equal(l.t, expected.Name(), l.primary.Name(), "the primary")
		require.NotContains(l.t, operations, "failover done", "no primary has failed")
	}
	for _, operation := range operations {
		if !l.mayFailSwitchover || operation != "switchover failed" {
			require.NotContains(l.t, operation, "failed")
		}
	}
	l.awaitAllClear()
	l.countMails()
	for _, m := range l.mailsSince(l.t, began) {
		l.t.Logf("  mail: %.300q", m)
	}
	l.convertIndex()
	l.awaitReplicas()
	l.t.Logf("  ready after %v with the primary %s and %d confirmed rows; %d mails; operations: %s", time.Since(began).Round(time.Second),
		l.primary.Name(), l.confirmed(), len(l.mailsSince(l.t, began)), strings.Join(operations, ", "))
}

// close ends all processes. After a failure, the logs stay.
func (l *life) close() {
	if l.t.Failed() {
		l.describe()
	}
	for _, d := range l.daemons {
		d.kill()
		binaries.NoPanic(l.t, l.read(d.name+".log"))
	}
	l.closeObserver()
	require.NoError(l.t, l.systemd.Close())
	for _, s := range l.members() {
		l.discard(s)
	}
	l.stopClients() // last, because a commit can hang on a frozen server
	if l.t.Failed() {
		l.t.Logf("seed %d failed; the logs are in %s", *seedFlag, l.dir)
		return
	}
	require.NoError(l.t, os.RemoveAll(l.dir))
}

func (l *life) path(name string) string { return filepath.Join(l.dir, name) }

func (l *life) read(name string) string {
	text, err := os.ReadFile(l.path(name))
	require.NoError(l.t, err)
	return string(text)
}

func (l *life) write(name, text string) {
	require.NoError(l.t, os.WriteFile(l.path(name), []byte(text), 0o600))
}

// openLog opens a file for appending.
func (l *life) openLog(name string) *os.File {
	f, err := os.OpenFile(l.path(name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(l.t, err)
	return f
}

func (l *life) appendLog(name, text string) {
	f := l.openLog(name)
	defer f.Close()
	_, err := f.WriteString(text)
	require.NoError(l.t, err)
}
