// The rules by which a daemon's claims must agree with what its clients get.

package life

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// sample is what the clients of one write port have got during at least samplePeriod, and what its daemon has said then.
type sample struct {
	at time.Time
	// wrote is true if a write was confirmed, and answered if a write or a read was.
	wrote, answered bool
	// withheld is true if the test itself keeps the application from writing.
	withheld bool
	// status is the output of lockstepctl status, and primary the HTTP status of /primary. They are zero without an answer.
	status  string
	primary int
}

func (s sample) String() string {
	return fmt.Sprintf("%s wrote=%t answered=%t /primary=%d %s", s.at.Format(time.TimeOnly), s.wrote, s.answered, s.primary, s.status)
}

func (s sample) critical() bool { return strings.HasPrefix(s.status, "CRITICAL ") }

func (s sample) promisesWrites() bool {
	return strings.HasPrefix(s.status, "OK ") || strings.Contains(s.status, "writes continue")
}

// contradiction may hold for a while, because a daemon needs time to notice a change.
type contradiction struct {
	name  string
	holds func(sample) bool
}

var contradictions = []contradiction{
	{"a promise without writes", func(s sample) bool { return s.promisesWrites() && !s.wrote && !s.withheld }},
	{"200 without answers", func(s sample) bool { return s.primary == http.StatusOK && !s.answered }},
	{"CRITICAL despite writes", func(s sample) bool { return s.critical() && s.wrote }},
	{"503 despite writes", func(s sample) bool { return s.primary == http.StatusServiceUnavailable && s.wrote }},
}

// longestRun returns the most samples in a row for which the contradiction holds.
func (c contradiction) longestRun(samples []sample) (longest []sample) {
	from := 0
	for i, s := range samples {
		if !c.holds(s) {
			from = i + 1
		} else if run := samples[from : i+1]; len(run) > len(longest) {
			longest = run
		}
	}
	return longest
}

// falseClaims returns, by name, the contradictions that have held for a number of samples in a row.
// It counts samples and not seconds, so that a pause of the machine makes nothing last.
func falseClaims(samples []sample, lasting int) map[string][]sample {
	found := map[string][]sample{}
	for _, c := range contradictions {
		if run := c.longestRun(samples); len(run) >= lasting {
			found[c.name] = run
		}
	}
	return found
}

func TestFalseClaims(t *testing.T) {
	const (
		lasting   = 3
		ok        = "OK main: the primary is s1, 2 of 2 servers run"
		continues = "WARNING main: the primary is s1, 1 of 2 servers run, writes continue, not ready for a failover."
		changing  = "WARNING main: the primary is changing, 2 of 2 servers run."
		critical  = "CRITICAL main: writes are blocked on the primary s1, 1 of 2 servers run."
	)
	served := func(status string, primary int) sample {
		return sample{wrote: true, answered: true, status: status, primary: primary}
	}
	readOnly := func(status string) sample { return sample{answered: true, status: status, primary: 200} }
	held := func(status string, primary int) sample { return sample{status: status, primary: primary} }
	long := func(s sample) []sample { return slices.Repeat([]sample{s}, lasting) }
	lie := held(ok, 200)
	for name, c := range map[string]struct {
		samples []sample
		want    []string
	}{
		"healthy":               {long(served(ok, 200)), nil},
		"a reported hold":       {long(held(critical, 503)), nil},
		"a switchover":          {long(held(changing, 503)), nil},
		"a crashed partner":     {long(readOnly(critical)), nil},
		"a stopped daemon":      {long(sample{}), nil},
		"two short stalls":      {[]sample{lie, lie, served(ok, 200), lie, lie}, nil},
		"the test's own lock":   {long(sample{answered: true, withheld: true, status: ok, primary: 200}), nil},
		"a hold at night":       {long(sample{withheld: true, status: ok, primary: 200}), []string{"200 without answers"}},
		"an unreported hold":    {long(held(continues, 200)), []string{"a promise without writes", "200 without answers"}},
		"a hold that has ended": {append(long(held(critical, 200)), served(ok, 200), lie), []string{"200 without answers"}},
		"a change of words":     {[]sample{readOnly(ok), readOnly(continues), readOnly(continues)}, []string{"a promise without writes"}},
		"another daemon's hold": {long(served(critical, 503)), []string{"CRITICAL despite writes", "503 despite writes"}},
	} {
		var got []string
		for claim, run := range falseClaims(c.samples, lasting) {
			require.Len(t, run, lasting, name)
			got = append(got, claim)
		}
		require.ElementsMatch(t, c.want, got, name)
	}
}
