package heal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestFullDiskIsNotSentToARebuild(t *testing.T) {
	t.Parallel()
	steps, cause := remedy("s1", diskIsFull, operation.Refusal{Code: "not_reversible", Remedy: "rebuild it"})
	require.Regexp(t, "^free disk space on s1", steps)
	require.Equal(t, "disk_full", cause, "the offer of not_healed is a forced rebuild")
}

func TestOperatorWaitsOnlyForARepairThatIsDue(t *testing.T) {
	t.Parallel()
	const manual, wait = "rebuild s1", "wait:"
	for name, test := range map[string]struct {
		patient   *patient
		notHealed string
		want      string
	}{
		"due":                     {patient: &patient{due: true}, want: wait},
		"not due":                 {patient: &patient{}, want: manual},
		"no former primary":       {want: manual},
		"blocked":                 {patient: &patient{due: true}, notHealed: "s1", want: manual},
		"another server's repair": {patient: &patient{due: true}, notHealed: "s2", want: wait},
	} {
		faults := make([]snapshot.Fault, 2)
		faults[0].Code, faults[0].Server, faults[0].Remedy = snapshot.CodeNotJoined, "s1", manual
		if test.notHealed != "" {
			faults[1].Code, faults[1].Server = codeNotHealed, test.notHealed
		}
		h := Healer{patients: map[string]*patient{"s1": test.patient}}
		h.AlignRemedies(faults)
		require.Contains(t, faults[0].Remedy, test.want, name)
	}
}

func TestServerWithConfirmedCommitsIsNotSentToARebuild(t *testing.T) {
	t.Parallel()
	const kill = "kill the server and rebuild it"
	for refusal, killed := range map[string]bool{"confirmed": false, "modified": false, "not_reversible": true} {
		steps, cause := remedy("s1", "", operation.Refusal{Code: refusal})
		faults := []snapshot.Fault{
			{Code: "not_read_only", Server: "s1", Remedy: kill, Case: report.StuckCommits},
			{Code: codeNotHealed, Server: "s1", Remedy: steps, Cause: cause},
		}
		new(Healer).AlignRemedies(faults)
		require.Equal(t, killed, faults[0].Remedy == kill, refusal)
	}
}
