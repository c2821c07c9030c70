package planning

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// A client begins its next transaction as soon as the last has ended. The monitor needs 600 ms for each tick.
func TestHowLongOpenTransactionsAreAwaited(t *testing.T) {
	t.Parallel()
	const tick = 600 * time.Millisecond
	for name, tc := range map[string]struct{ lasts, want time.Duration }{
		"short transactions":             {50 * time.Millisecond, 2 * tick},
		"one that outlasts one look":     {time.Second, 3 * tick},
		"a long one, and then one more":  {2 * time.Second, 8 * tick},
		"one that outlasts the patience": {time.Hour, 18 * tick},
	} {
		f := newFake(t, server(1), replica(2, 1))
		c := f.look()
		step := newStep("wait for transactions", "s1", 10*time.Second, "", openWork{}).asOptional()
		run := Start("op-1", Plan{Kind: operation.Switchover, From: "s1", Steps: []Step{step}}, policy(), Request{}, f)
		for ; !run.Ended(); f.at += tick {
			id, age := fmt.Sprint(1+int((f.at-start)/tc.lasts)), fmt.Sprint(int((f.at-start)%tc.lasts/time.Second))
			tables := append(text([]string{"ID"}, []string{"9"}), text([]string{"ID"})...)
			tables = append(tables, text([]string{"ID", "write_id", "age"}, []string{"9", id, age})...)
			f.rules = nil
			f.rule(rule{sql: "write_id", answer: Answer{Known: true, Tables: tables}})
			run.Advance(t.Context(), c, f)
		}
		require.Equal(t, tc.want, (f.at - tick - start).Round(tick), name)
	}
}
