package planning

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// A router never confirms the hold, and connection 9 runs one statement from the start of the hold.
func TestHowLongClientsAreHeld(t *testing.T) {
	t.Parallel()
	const usual = presence.MaxDrain + presence.Slack
	for name, tc := range map[string]struct {
		state, statement string
		awaitsRow        bool
		// renewed is how often the client begins the statement anew.
		takes, renewed, want time.Duration
	}{
		"an idle session":     {want: usual},
		"a report":            {statement: "SELECT 1", takes: time.Hour, want: usual},
		"a write":             {statement: "UPDATE t", takes: 6 * time.Second, want: 6 * time.Second},
		"a commit":            {statement: "COMMIT", takes: 5 * time.Second, want: 5 * time.Second},
		"an endless write":    {statement: "UPDATE t", takes: time.Hour, want: presence.MaxHold},
		"behind a row lock":   {statement: "UPDATE t", awaitsRow: true, takes: time.Hour, want: usual},
		"behind a table lock": {statement: "UPDATE t", state: "Waiting for table metadata lock", takes: time.Hour, want: usual},
		"a direct writer":     {statement: "UPDATE t", takes: time.Hour, renewed: 2 * time.Second, want: 4 * time.Second},
	} {
		f := newFake(t, server(1), replica(2, 1))
		waiters, readAt := [][]string{{"ID"}}, time.Duration(0)
		if tc.awaitsRow {
			waiters = append(waiters, []string{"9"})
		}
		f.rule(rule{sql: "LOCK WAIT", answer: Answer{Known: true, Tables: text(waiters...)}, before: func() { readAt = f.at }})
		c := f.look()
		c.Drain = &Drain{Announced: presence.Hold, Awaited: []string{"a Go router"}, HoldLimit: presence.MaxHold}
		run := Start("op-1", Plan{Kind: operation.Switchover, From: "s1", Steps: drainClients(c, "s1", false)}, policy(), Request{}, f)
		for ; !run.Ended(); f.at += 10 * time.Millisecond {
			age := f.at - start
			if tc.renewed > 0 {
				age %= tc.renewed
			}
			if f.running = nil; age < tc.takes {
				f.running = [][]string{{"9", "app", "h", tc.state, fmt.Sprint(age.Milliseconds()), tc.statement}}
			}
			run.Advance(t.Context(), c, f)
		}
		require.Equal(t, operation.Done, run.Record.Outcome, name)
		require.GreaterOrEqual(t, f.at-start, tc.want, name)
		require.Less(t, f.at-start, tc.want+300*time.Millisecond, name)
		require.Greater(t, f.at-readAt, workload.CacheRest, name)
	}
}

func TestUnseenLocksAreANoteOfTheDrain(t *testing.T) {
	t.Parallel()
	const note = "note: without the plugin metadata_lock_info, s1 does not show who holds locks, " +
		"so a job of app@h may have been interrupted"
	for announced, want := range map[presence.Phase]struct {
		outcome, detail string
		warnings        int
	}{
		presence.Hold: {operation.Done, note, 0},
		presence.Soon: {operation.Warned, "it could not be announced; " + note, 1},
	} {
		f := newFake(t, server(1), replica(2, 1))
		clients := text([]string{"ID", "USER", "HOST"}, []string{"9", "app", "h:4711"})
		f.rule(rule{sql: "METADATA_LOCK_INFO", answer: Answer{Known: true, Tables: clients}})
		c := f.look()
		c.Drain, c.Workload.Connected = &Drain{Announced: announced, HoldLimit: time.Second}, true
		run := Start("op-1", Plan{Kind: operation.Switchover, From: "s1", Steps: drainClients(c, "s1", false)}, policy(), Request{}, f)
		for ; !run.Ended(); f.at += 100 * time.Millisecond {
			run.Advance(t.Context(), c, f)
		}
		require.Len(t, run.Record.Warnings, want.warnings)
		require.Equal(t, want.outcome, run.Record.Steps[0].Outcome)
		require.Regexp(t, want.detail+"$", run.Record.Steps[0].Detail)
	}
}
