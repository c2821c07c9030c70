package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

func faulty(text string) Report {
	return Report{Primary: "s1",
		Faults: []Problem{{Code: "not_joined", Server: "s2", Text: text, Remedy: "GRANT PROCESS ON *.* TO 'm'@'%'"}}}
}

func TestPackKeepsValuesOut(t *testing.T) {
	redact.Register("a-registered-secret")
	for text, want := range map[string]string{
		"s2's café refuses 'repl'@'%'":                          "s2's café refuses 'repl'@'%'",
		"replaying rows: Duplicate entry 'O'Hara' for key 'PRI": "replaying rows: Duplicate entry [...]",
		"Incorrect integer value: 'O'Hara' for column":          "Incorrect integer value: [...]",
		"saw a-registered-secret":                               redact.Text("saw a-registered-secret"),
	} {
		got, err := Unpack(Pack(faulty(text)))
		require.NoError(t, err)
		require.Equal(t, faulty(want), got)
	}
}

func TestPackKeepsTheMostSevere(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for _, words := range []int{5, 500} {
		noise := func() string { return fmt.Sprint(rng.Perm(1000)[:words]) }
		r := Report{Outage: Outage{Problem: Problem{Code: "primary_down", Text: noise()}, Means: noise()}}
		for i := range 100 {
			r.Faults = append(r.Faults, Problem{Code: fmt.Sprint("c", i), Text: noise(), Remedy: noise()})
		}
		p := Pack(r)
		require.LessOrEqual(t, len(p), maxUrgentSize)
		got, err := Unpack(p)
		require.NoError(t, err)
		require.True(t, got.Shortened)
		require.Equal(t, "primary_down", got.Outage.Code)
		require.Equal(t, "c0", got.Faults[0].Code)
		require.NotContains(t, got.Faults[0].Remedy, "...", "half a command could do harm")
	}
}

func TestUnpackTrustsNothing(t *testing.T) {
	good := Pack(faulty("x"))
	for _, p := range []Packed{"", good[:8], good[:len(good)-8], good + "x", withHeader([]byte("not deflated")),
		deflate([]byte(`{"primary":"` + strings.Repeat("a", 1<<20) + `"}`))} {
		_, err := Unpack(p)
		require.Error(t, err)
	}
	seed := faulty("text")
	seed.Running, seed.Joining, seed.Rebuilds = Running{Kind: "failover", Step: "step"}, []string{"s3"}, []Rebuild{{Doing: "copy"}}
	valid, err := json.Marshal(seed)
	require.NoError(t, err)
	pieces := []string{`\u001b[2J`, `\n`, `\u202e`, `\ud800`, "\xff", `"`, `null`, `"new":[1],`, `<b>`, strings.Repeat("é", 999),
		strings.Repeat(`{"code":"a"},`, 99)}
	rng, accepted := rand.New(rand.NewPCG(2, 2)), 0
	for range 500 {
		at := rng.IntN(len(valid) - 1)
		r, err := Unpack(deflate(slices.Concat(valid[:at], []byte(pieces[rng.IntN(len(pieces))]), valid[at+rng.IntN(2):])))
		if err != nil {
			continue
		}
		accepted++
		require.LessOrEqual(t, len(r.Faults), maxEntries)
		r.rewritten(func(kind field, text string) string {
			require.True(t, utf8.ValidString(text) && len(text) <= maxText && text == redact.Controls(text), "%q", text)
			require.True(t, kind != code || validCode.MatchString(text), "%q", text)
			return text
		})
	}
	require.Greater(t, accepted, 100)
}

func TestOutboxWritesRarely(t *testing.T) {
	step := func(n int) Report { return Report{Running: Running{Kind: "failover", Step: fmt.Sprint(n)}} }
	for name, c := range map[string]struct {
		report                  func(tick int) Report
		ticks, monitors, writes int
	}{
		"no change": {func(int) Report { return faulty("x") }, 600, 2, 1},
		"ages and counters": {func(n int) Report {
			return faulty(fmt.Sprintf("%v, 0-1-%d", time.Duration(n)*time.Second/4, n))
		}, 600, 2, 2},
		"another server":     {func(n int) Report { return faulty(fmt.Sprint("s", n/50)) }, 100, 2, 2},
		"a quick failover":   {step, 25, 2, 0},
		"continuous changes": {step, 600, 2, 19},
		"many readers":       {step, 600, 200, 8},
	} {
		var o Outbox
		var last Packed
		writes := 0
		for n := range c.ticks {
			if p := o.Update(c.report(n), time.Hour+time.Duration(n)*time.Second/10, c.monitors); p != last {
				last, writes = p, writes+1
			}
		}
		require.Equal(t, c.writes, writes, name)
		require.Empty(t, o.Update(Report{Primary: "s1"}, time.Hour+time.Minute, c.monitors), name)
	}
}

func TestInbox(t *testing.T) {
	var in Inbox
	var now time.Duration
	observe := func(leader uint32, states ...State) (*Report, []Source, error) {
		now += time.Second
		s := Sight{Now: now, Leader: leader, Patience: time.Second}
		for _, state := range states {
			s.Sources = append(s.Sources, Source{Signal: Signal{Known: in.Known(), State: state}})
		}
		return in.Observe(s)
	}
	_, _, err := observe(1, Absent)
	require.ErrorIs(t, err, ErrAbsent)
	_, from, err := observe(1, Changed, Changed, Nothing)
	require.ErrorIs(t, err, ErrUnread)
	require.Len(t, from, 2)

	delivery := Delivery{Leader: 1, Author: "m1", Packed: Pack(faulty("this monitor waits"))}
	in.Receive(delivery, []string{"s1"}, now)
	r, from, err := observe(1, Unchanged, Unchanged, Changed)
	require.NoError(t, err)
	require.Empty(t, from, "one server that lags causes no reads")
	require.Equal(t, "the primary monitor m1 waits", r.Faults[0].Text)
	require.Empty(t, r.Faults[0].Server, "s2 is no member")

	previous, _, _ := observe(1, Changed)
	require.Same(t, r, previous)
	failure := errors.New("too many connections")
	in.Receive(Delivery{Leader: 1, Err: failure}, nil, now)
	_, _, err = observe(1, Changed)
	require.ErrorIs(t, err, failure)

	for range 2 {
		_, _, err = observe(2, Changed)
		require.ErrorIs(t, err, ErrUnread, "neither the report nor a late read of a former leader counts")
		in.Receive(delivery, nil, now)
	}
	for i := range maxCodes {
		in.admit(fmt.Sprint("c", i))
	}
	require.Equal(t, otherCode, in.admit("one_more"))
	require.Equal(t, "not_joined", in.admit("not_joined"))
}

func TestWriterGivesUpWithoutClaimingSuccess(t *testing.T) {
	w, x := Writer{Session: 7}, Exchange{Channel: "c", Leads: true}
	w.Statements(x)
	w.Done(true)
	require.Empty(t, w.Statements(x))
	x.Own = Pack(faulty("a"))
	for range maxFailures {
		require.Contains(t, w.Statements(x), "RELEASE_LOCK('c_7_h0')")
		w.Done(false)
	}
	require.Empty(t, w.Statements(x))
	x.Own = Pack(faulty("b"))
	require.NotContains(t, w.Statements(x), "GET_LOCK('c_7_h")
}

func TestAllClearDoesNotWait(t *testing.T) {
	t.Parallel()
	const monitors = 200
	healthy := Report{Primary: "s1", Leader: Leader{BesidePrimary: true}}
	faulty := healthy
	faulty.Faults = []Problem{{Code: "commits_wait"}}
	var o Outbox
	o.Update(faulty, time.Minute, monitors)
	require.Equal(t, Pack(faulty), o.Update(faulty, time.Minute+time.Second, monitors))
	require.Equal(t, Pack(healthy), o.Update(healthy, time.Minute+2*time.Second, monitors))
}
