package backend

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

func TestSilence(t *testing.T) {
	t.Parallel()
	row := func(values ...string) (out []*string) {
		for _, v := range values {
			out = append(out, &v)
		}
		return out
	}
	asked := []string{"TIME_MS", "COMMAND"}
	whole := []string{"Id", "User", "Host", "db", "Command", "Time", "State", "Info", "Progress"}
	all := [][]*string{row("3", "app", "a:1", "x", "Query", "9", "", "", "0"), row("7", "monitor", "b:1", "", "Sleep", "2", "", "", "0")}
	for name, c := range map[string]struct {
		table   sqlrows.Table
		idle    time.Duration
		working bool
	}{
		"sleeps":                   {sqlrows.Table{Columns: asked, Rows: [][]*string{row("1500.25", "Sleep")}}, 1500250 * time.Microsecond, false},
		"works":                    {sqlrows.Table{Columns: asked, Rows: [][]*string{row("12.000", "Query")}}, 12 * time.Millisecond, true},
		"clock of MySQL went back": {sqlrows.Table{Columns: asked, Rows: [][]*string{row("-56000", "Sleep")}}, -1, false},
		"gone":                     {sqlrows.Table{Columns: asked}, -1, false},
		"whole list":               {sqlrows.Table{Columns: whole, Rows: all}, 3 * time.Second, false},
		"gone from the whole list": {sqlrows.Table{Columns: whole, Rows: all[:1]}, -1, false},
	} {
		idle, working := silence(c.table, 7)
		require.Equal(t, c.idle, idle, name)
		require.Equal(t, c.working, working, name)
	}
}
