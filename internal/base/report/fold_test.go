package report

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFold(t *testing.T) {
	t.Parallel()
	told := func(code, server, action string) Diagnosis {
		return Diagnosis{Code: code, Server: server, Happened: code + " " + server, Action: action}
	}
	for name, x := range map[string]struct {
		all []Diagnosis
		// want has the causes and the steps of each paragraph.
		want [][]string
	}{
		"a blocker that a replica's fault explains": {
			[]Diagnosis{told("damaged_table", "s2", "Repair."), told("no_candidate", "", "Repair again.")},
			[][]string{{"damaged_table s2", "Repair."}}},
		"the primary's fault explains none": {
			[]Diagnosis{told("disk_full", "s1", "Free."), told("no_acknowledger", "", "Add.")},
			[][]string{{"disk_full s1", "Free."}, {"no_acknowledger ", "Add."}}},
		"the cause of an outage stays": {
			[]Diagnosis{told("acknowledger_down", "s1", "Accept."), told("tls", "s3", "Check.")},
			[][]string{{"acknowledger_down s1", "Accept."}, {"tls s3", "Check."}}},
		"the first remedy comes first": {
			[]Diagnosis{told("not_healed", "s2", "Heal."), told("not_read_only", "s2", "Wait."), told("disk_full", "s2", "Free.")},
			[][]string{{"disk_full s2", "not_read_only s2", "not_healed s2", "Free.", "Wait.", "Heal."}}},
		"only on one server": {
			[]Diagnosis{told("disk_full", "s2", "Free."), told("not_read_only", "s3", "Wait.")},
			[][]string{{"disk_full s2", "Free."}, {"not_read_only s3", "Wait."}}},
		"one problem on two servers": {
			[]Diagnosis{told("errant", "s2", "Save: lockstepctl rebuild s2"), told("errant", "s3", "Save: lockstepctl rebuild s3")},
			[][]string{{"errant s2", "errant s3", "Save:", "lockstepctl rebuild s2", "lockstepctl rebuild s3"}}},
		"one code with two remedies": {
			[]Diagnosis{told("not_replicating", "s2", "Free its disk."), told("not_replicating", "s3", "Compare its data.")},
			[][]string{{"not_replicating s2", "Free its disk."}, {"not_replicating s3", "Compare its data."}}},
		"a command stays below its own condition": {
			[]Diagnosis{told("x", "s2", "Save s2: lockstepctl a s2. Then: lockstepctl b s2"),
				told("x", "s3", "Save s3: lockstepctl a s3. Then: lockstepctl b s3")},
			[][]string{{"x s2", "x s3", "Save s2:", "lockstepctl a s2", "Then:", "lockstepctl b s2",
				"Save s3:", "lockstepctl a s3", "Then:", "lockstepctl b s3"}}},
	} {
		var got [][]string
		for _, p := range Fold(x.all, "s1") {
			got = append(got, slices.Concat(p.Happened, linesOf(p.Steps)))
		}
		require.Equal(t, x.want, got, name)
	}
}

func TestFoldKeepsTheCodesAndTheConsequence(t *testing.T) {
	t.Parallel()
	got := Fold([]Diagnosis{{Code: "lacks_own", Server: "s2", Means: "Own."}, {Code: "lacks_own", Server: "s3", Means: "Own."},
		{Code: "no_candidate", Means: "Not ready."}}, "s1")
	require.Len(t, got, 1)
	require.Equal(t, []string{"lacks_own", "no_candidate"}, got[0].Codes)
	require.Equal(t, []string{"Own.", "Not ready."}, got[0].Means)
}

func TestFoldingRulesNameKnownCodes(t *testing.T) {
	t.Parallel()
	for code, e := range catalog {
		for _, other := range slices.Concat(e.Explains, e.Precedes) {
			require.Contains(t, catalog, other, code)
		}
	}
}

func linesOf(steps []Step) (lines []string) {
	for _, step := range steps {
		lines = append(append(lines, step.Text), step.Commands...)
	}
	return lines
}

func TestStepsSetCommandsApart(t *testing.T) {
	t.Parallel()
	for action, want := range map[string][]string{
		"": nil,
		"Mend it. 1. Look at s1. 2. Run: START SLAVE;": {"Mend it.", "1. Look at s1.", "2. Run:", "START SLAVE;"},
		"Free space":                                          {"Free space."},
		"Set auto_failover = true":                            {"Set auto_failover = true"},
		"See docs/runbooks/errant.md":                         {"See docs/runbooks/errant.md"},
		"Wait, then lockstepctl resume":                       {"Wait, then lockstepctl resume"},
		"START REPLICA on s3":                                 {"Run on s3:", "START REPLICA"},
		"Run: SET GLOBAL x=0; STOP SLAVE 'a' IO_THREAD on s3": {"Run on s3:", "SET GLOBAL x=0; STOP SLAVE 'a' IO_THREAD"},
		"KILL 7 on s1, or wait":                               {"KILL 7 on s1, or wait."},
		"lockstepctl rebuild s3":                              {"Run:", "lockstepctl rebuild s3"},
		"Copy: lockstepctl rebuild a.b --force. Or compare: lockstepctl rejoin a.b": {
			"Copy:", "lockstepctl rebuild a.b --force", "Or compare:", "lockstepctl rejoin a.b"},
		"Copy: lockstepctl rebuild s3 (on the primary monitor m1, host h). It takes long": {
			"Copy (on the primary monitor m1, host h):", "lockstepctl rebuild s3", "It takes long."},
		"Mend: SET GLOBAL x='a: b. C'; START SLAVE; -- on s3":           {"Mend:", "SET GLOBAL x='a: b. C'; START SLAVE; -- on s3"},
		"Try: lockstepctl flashback s1 saves them; if it refuses, wait": {"Try: lockstepctl flashback s1 saves them; if it refuses, wait."},
	} {
		require.Equal(t, want, linesOf(Diagnosis{Action: action}.Steps()), action)
	}
}
