// The observer, which records what each daemon says and what the clients of its write port get.

package life

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const (
	// samplePeriod is long because each sample starts lockstepctl: the daemon's view lacks the words of status.
	samplePeriod = 3 * time.Second
	// claimLimit bounds the questions of one sample, which a frozen daemon never answers.
	claimLimit = 10 * time.Second
)

type observer struct {
	running sync.WaitGroup
	// withheld is set while the test keeps the application from writing, in a way that no daemon has to notice.
	withheld atomic.Bool

	mu      sync.Mutex
	samples map[*daemon][]sample
}

func (o *observer) samplesOf(d *daemon) []sample {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clip(o.samples[d])
}

// startObserver samples each daemon for the rest of the life.
func (l *life) startObserver() {
	o := &l.observer
	o.samples = map[*daemon][]sample{}
	for i, d := range l.daemons {
		writer, reader := l.writers[i], l.connect(d.writes).DB
		reader.SetMaxIdleConns(0) // a connection from an earlier outage would show nothing about this one
		o.running.Go(func() {
			defer reader.Close()
			for ctx := l.t.Context(); ctx.Err() == nil; {
				var s sample
				s.wrote, s.answered = service(ctx, writer, reader)
				s.at, s.withheld = time.Now(), o.withheld.Load()
				s.status, s.primary = l.claims(ctx, d)
				o.mu.Lock()
				o.samples[d] = append(o.samples[d], s)
				o.mu.Unlock()
			}
		})
	}
}

// service watches a write port for samplePeriod. It writes nothing itself, so that the application can be quiet.
func service(ctx context.Context, writer *testdb.Writer, reader *sql.DB) (wrote, answered bool) {
	ctx, cancel := context.WithTimeout(ctx, samplePeriod)
	defer cancel()
	before := writer.Snapshot().Acked
	_, err := reader.ExecContext(ctx, "SELECT 1")
	<-ctx.Done()
	wrote = writer.Snapshot().Acked > before
	return wrote, wrote || err == nil
}

func (l *life) claims(ctx context.Context, d *daemon) (status string, primary int) {
	ctx, cancel := context.WithTimeout(ctx, claimLimit)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.url()+"/primary", nil)
	if err != nil {
		return "", 0
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", 0
	}
	_ = response.Body.Close()
	out, _ := l.command(ctx, "lockstepctl", "status", "--server", d.url()).CombinedOutput() // the exit code only repeats the text
	return strings.TrimSpace(string(out)), response.StatusCode
}

// lasting is the number of samples in a row that make a claim last. After writes have stopped, the port may pass requests on
// for a lease, and hold them for another before that is an outage. One tick reports it, and two more are for a busy machine.
func (l *life) lasting() int {
	_, v := l.anyLeader()
	t := v.Monitor.Timing
	limit := time.Duration(2*t.LeaseMS+3*(t.IntervalMS+t.TimeoutMS)) * time.Millisecond
	return int((limit + samplePeriod - 1) / samplePeriod)
}

// awaitSamples waits until each daemon has n further samples, and the last meets a condition.
func (l *life) awaitSamples(n int, what string, holds func(sample) bool) {
	l.t.Helper()
	var before []int
	for _, d := range l.daemons {
		before = append(before, len(l.observer.samplesOf(d)))
	}
	suite.Eventually(l.t, func(t testing.TB) bool {
		for i, d := range l.daemons {
			samples := l.observer.samplesOf(d)[before[i]:]
			require.GreaterOrEqual(t, len(samples), n, "the samples of %s", d.name)
			require.True(t, holds(samples[len(samples)-1]), "%s: %v", d.name, samples[len(samples)-1])
		}
		return true
	}, patience, poll, what)
}

// requireTrueClaims judges the whole life so far.
func (l *life) requireTrueClaims() {
	l.t.Helper()
	var report strings.Builder
	lasting := l.lasting()
	for _, d := range l.daemons {
		samples := l.observer.samplesOf(d)
		for _, s := range samples {
			binaries.NoPanic(l.t, s.status)
		}
		for name, run := range falseClaims(samples, lasting) {
			fmt.Fprintf(&report, "%s: %s in %d samples\n  from %v\n  to   %v\n", d.name, name, len(run), run[0], run[len(run)-1])
		}
	}
	if report.Len() > 0 {
		l.t.Fatalf("lasting claims disagree with what clients got:\n%s", &report)
	}
}

// concludeClaims logs how close each contradiction has come to lasting.
func (l *life) concludeClaims() {
	l.t.Helper()
	l.requireTrueClaims()
	for _, d := range l.daemons {
		samples := l.observer.samplesOf(d)
		var runs []string
		for _, c := range contradictions {
			runs = append(runs, fmt.Sprint(c.name, " ", len(c.longestRun(samples))))
		}
		l.t.Logf("claims of %s: %d samples, of which %d in a row would last; longest runs: %s",
			d.name, len(samples), l.lasting(), strings.Join(runs, ", "))
	}
}

// closeObserver waits for the observer, which ends with the test's context, and puts its samples beside the logs.
func (l *life) closeObserver() {
	l.observer.running.Wait()
	for _, d := range l.daemons {
		var text strings.Builder
		for _, s := range l.observer.samplesOf(d) {
			fmt.Fprintln(&text, s)
		}
		l.appendLog(d.name+"-claims", text.String())
	}
}
