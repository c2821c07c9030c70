package clients

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// commitFailed begins the failure of a request whose COMMIT failed.
const commitFailed = "COMMIT: "

var readOnlyError = regexp.MustCompile(`\b1290\b`)

// Result is what one client saw from the first event on.
type Result struct {
	Name             string
	Requests, Errors int
	// Worst is the most errors in one event, and Allowed the target for it.
	Worst, Allowed int
	// ReadOnly counts error 1290. Unknown counts failed COMMITs, and other failures whose row was written. Lost counts
	// missing rows of successful requests.
	ReadOnly, Unknown, Lost int
	// Stalls has the duration of the longest request of each event, sorted.
	Stalls []time.Duration
	// Failures describes each error.
	Failures []string
}

// count takes rows and events in ascending order. A request belongs to the last event that began before its end.
func count(requests []request, rows []int, events []time.Time) Result {
	out, errors := Result{Stalls: make([]time.Duration, len(events))}, make([]int, len(events))
	for _, r := range requests {
		_, written := slices.BinarySearch(rows, r.seq)
		if r.failure == "" && !written {
			out.Lost++
		}
		next, _ := slices.BinarySearchFunc(events, r.end, time.Time.Compare)
		if next == 0 {
			continue
		}
		event := next - 1
		out.Requests++
		out.Stalls[event] = max(out.Stalls[event], r.end.Sub(r.start))
		if r.failure == "" {
			continue
		}
		out.Errors++
		errors[event]++
		out.Worst = max(out.Worst, errors[event])
		if readOnlyError.MatchString(r.failure) {
			out.ReadOnly++
		}
		if written || strings.HasPrefix(r.failure, commitFailed) {
			out.Unknown++
		}
		out.Failures = append(out.Failures, fmt.Sprintf("event %d, %s after %d ms: %s",
			event+1, r.end.UTC().Format("15:04:05.000"), r.end.Sub(r.start).Milliseconds(), r.failure))
	}
	slices.Sort(out.Stalls)
	return out
}

// Miss says which target was missed, or is "". Stalls depend on the machine, and are left to the reader.
func (r Result) Miss() string {
	if r.Worst <= r.Allowed && r.ReadOnly+r.Unknown+r.Lost == 0 {
		return ""
	}
	return fmt.Sprintf("up to %d errors an event (%d allowed), %d times error 1290, %d unknown commits, %d lost rows\n\t%s",
		r.Worst, r.Allowed, r.ReadOnly, r.Unknown, r.Lost, strings.Join(r.Failures, "\n\t"))
}

// Table returns the results of at least one event as Markdown.
func Table(results []Result) string {
	var b strings.Builder
	b.WriteString("| client | requests | errors | most in an event | error 1290 | unknown commits | lost | stall: median (s) | longest (s) |\n" +
		"|---|---|---|---|---|---|---|---|---|\n")
	for _, r := range results {
		fmt.Fprintf(&b, "| %s | %d | %d | %d | %d | %d | %d | %.2f | %.2f |\n", r.Name, r.Requests, r.Errors, r.Worst, r.ReadOnly, r.Unknown, r.Lost,
			r.Stalls[len(r.Stalls)/2].Seconds(), slices.Max(r.Stalls).Seconds())
	}
	return b.String()
}
