package sim

import (
	"encoding/json"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

func TestHashedVerdictHasCodesAndNoProse(t *testing.T) {
	t.Parallel()
	worded := func(text string) *monitor.View {
		return &monitor.View{
			Health:    monitor.HealthCritical,
			Readiness: readiness.Blocked(readiness.Blocker{Code: "paused", Text: text, Remedy: text}),
			Diagnoses: []monitor.Diagnosis{{Code: "down", Server: "s1", Happened: text, Means: text, Action: text, Command: text}},
			Outage:    &monitor.OutageView{Text: text, Remedy: text},
			Alarm:     report.Message{Number: 1, Code: "down", Text: text},
		}
	}
	original := describeVerdict(worded("a text"))
	require.Equal(t, original, describeVerdict(worded("another text")))

	for name, change := range map[string]func(*monitor.View){
		"ready":     func(v *monitor.View) { v.Readiness.Ready = true },
		"blocker":   func(v *monitor.View) { v.Readiness.Blockers[0].Code = "cooldown" },
		"loss":      func(v *monitor.View) { v.Readiness.Loss = readiness.LossNone },
		"health":    func(v *monitor.View) { v.Health = monitor.HealthWarning },
		"diagnosis": func(v *monitor.View) { v.Diagnoses[0].Code = "lagging" },
		"server":    func(v *monitor.View) { v.Diagnoses[0].Server = "s2" },
		"outage":    func(v *monitor.View) { v.Outage.Since = time.Unix(1, 0) },
		"alarm":     func(v *monitor.View) { v.Alarm.Number++ },
		"all-clear": func(v *monitor.View) { v.Alarm.AllClear = true },
	} {
		v := worded("a text")
		change(v)
		require.NotEqual(t, original, describeVerdict(v), name)
	}
}

func TestHashedRowHasCodesAndNoProse(t *testing.T) {
	t.Parallel()
	stored := func(happened, code string) string {
		row, err := json.Marshal([]report.Incident{{Happened: happened}, {Code: code}})
		require.NoError(t, err)
		return normalizeAction("INSERT INTO state VALUES (" + sqlquote.String(string(row)) + ")")
	}
	require.Equal(t, stored("s1 is down", "down"), stored(`"s1" doesn't answer at C:\`, "down"))
	require.NotEqual(t, stored(`C:\`, "down"), stored(`C:\`, "lagging"))
}

func TestHashedReportQueryHasNoSize(t *testing.T) {
	t.Parallel()
	lastQuery := func(holder, words uint64) (query string) {
		header := strconv.FormatUint(words<<48, 10)
		_, err := report.NewChannel("marker", "").Fetch(holder, func(sql string) ([]sqlrows.Table, error) {
			query = sql
			return []sqlrows.Table{newTable([]string{"report_word"}, []string{header})}, nil
		})
		require.NoError(t, err)
		return query
	}
	const small, large = 3, 200
	require.NotEqual(t, lastQuery(7, small), lastQuery(7, large))
	require.Equal(t, normalizeAction(lastQuery(7, small)), normalizeAction(lastQuery(7, large)))
	require.NotEqual(t, normalizeAction(lastQuery(7, small)), normalizeAction(lastQuery(8, small)))
}
