package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// holder says who holds a lock.
func holder(held *bool, owner *monitor.OwnerView) string {
	switch {
	case held == nil:
		return "unknown"
	case *held:
		return "this monitor"
	case owner == nil:
		return "free"
	case owner.Monitor != "" && owner.Trusted:
		return clean(owner.Monitor)
	}
	return ownerText(owner)
}

// ownerText writes user@host #id, after the monitor's name if that is known.
func ownerText(o *monitor.OwnerView) string {
	var s string
	switch {
	case o.ConnectionID == 0:
		return "an unknown connection"
	case o.User == "":
		s = fmt.Sprintf("#%d", o.ConnectionID)
	default:
		s = fmt.Sprintf("%s@%s #%d", clean(o.User), clean(o.Host), o.ConnectionID)
	}
	if o.Monitor != "" {
		s = clean(o.Monitor) + ": " + s
	}
	if !o.Trusted && !o.Self {
		s += " (not trusted)"
	}
	return s
}

// ownerOrNull writes the owner for the table of show monitor.
func ownerOrNull(o *monitor.OwnerView) string {
	if o == nil {
		return "null"
	}
	return ownerText(o)
}

// lagText writes the lag; "-" for a server that does not replicate.
func lagText(s monitor.ServerView) string {
	switch {
	case s.LagMS != nil && s.LagAtLeast:
		return ">=" + about(*s.LagMS)
	case s.LagMS != nil:
		return about(*s.LagMS)
	case s.Source == "" && len(s.Replication) == 0, slices.Contains(s.State, topology.LabelPrimary):
		return "-"
	}
	return "unknown"
}

func up(s monitor.ServerView) bool { return slices.Contains(s.State, topology.LabelRunning) }

func countUp(servers []monitor.ServerView) int {
	n := 0
	for _, s := range servers {
		if up(s) {
			n++
		}
	}
	return n
}

// serversRunning counts a server that refuses the monitor's login as running: it has answered. A server whose name does
// not resolve may be running too.
func serversRunning(servers []monitor.ServerView) string {
	denying, unresolved, unasked := 0, 0, 0
	for _, s := range servers {
		if slices.Contains(s.State, topology.LabelAuthError) {
			denying++
		}
		switch s.Evidence {
		case topology.NameResolution.String():
			unresolved++
		case topology.NotAsked.String():
			unasked++
		}
	}
	if unasked > 0 && unasked == len(servers) {
		return "no server has been probed yet"
	}
	if unresolved > 0 && countUp(servers)+denying == 0 {
		return fmt.Sprintf("name lookups fail for %d of %d servers", unresolved, len(servers))
	}
	text := fmt.Sprintf("%d of %d servers run", countUp(servers)+denying, len(servers))
	if denying > 0 {
		text += fmt.Sprintf(", but the monitor cannot log in to %d", denying)
	}
	if unresolved > 0 {
		text += fmt.Sprintf(", and name lookups fail for %d", unresolved)
	}
	return text
}

// faultCodes names the faults of a server; explain says what they mean.
func faultCodes(v monitor.View, server string) string {
	var codes []string
	for _, f := range v.Faults {
		if f.Server == server && !slices.Contains(codes, f.Code) {
			codes = append(codes, f.Code)
		}
	}
	return clean(or(strings.Join(codes, ", "), "-"))
}

func endpoint(e *monitor.Endpoint) string {
	if e == nil {
		return "none"
	}
	return clean(e.Name + " " + e.Address)
}

func majority(t election.Tally) string {
	if t.Mode == election.None {
		return "not needed (none)"
	}
	running := strconv.Itoa(t.Running) + " running"
	if t.Full > 0 {
		running += fmt.Sprintf(", %d without a free connection", t.Full)
	}
	return fmt.Sprintf("%d held, %d needed, %s, %d in all (%s)", t.Held, t.Needed, running, t.Total, t.Mode)
}

func roleColour(r election.Role) string {
	switch r {
	case election.Primary:
		return green
	case election.Settling:
		return yellow
	case election.Secondary:
	}
	return ""
}

// timingRows are the derived intervals.
func timingRows(t monitor.TimingView) [][]string {
	failcount := fmt.Sprint(t.Failcount)
	if t.Failcount < t.SafeFailcount {
		failcount += " (unsafe)"
	}
	return [][]string{
		{"Interval", ms(t.IntervalMS), "time between ticks"},
		{"Timeout", ms(t.TimeoutMS), "of each network operation"},
		{"Lock wait_timeout (W)", ms(t.WaitTimeoutMS), "how long the locks of an unreachable monitor last"},
		{"Notice (N)", ms(t.NoticeMS), "how long a monitor needs to notice a lost lock"},
		{"Lease", ms(t.LeaseMS), "how long a lock check stays valid"},
		{"Failcount", failcount, "ticks that a silent primary must miss"},
		{"Smallest safe failcount", fmt.Sprint(t.SafeFailcount), "all old leases have expired when a failover starts"},
		{"Settle", ms(t.SettleMS), "from gaining the majority to acting on it"},
		{"Failcount is reached in", ms(t.FailoverAfterMS), "dead_primary_delay and silent_primary_delay can fail over sooner"},
		{"Worst case", ms(t.FailoverWorstMS), "if each missed tick waits for a timeout"},
		{"A silent primary", ms(t.SilentAfterMS), "is replaced after the last byte sent to it; on MySQL after W + N"},
	}
}

// movement writes "switchover from s1 to s2" or "rejoin of s1".
func movement(kind operation.Kind, from, to string) string {
	return clean(operation.Movement(kind, from, to))
}

// operationName is an operation under way, "-" for none.
func operationName(r *monitor.RunningView) string {
	if r == nil {
		return "-"
	}
	return movement(r.Kind, r.From, r.To)
}

// operationStep is an operation with the step under way.
func operationStep(r *monitor.RunningView) string {
	if r == nil || r.Step == "" {
		return operationName(r)
	}
	text := operationName(r) + ", at the step " + clean(r.Step)
	if r.Detail != "" {
		text += " (" + clean(r.Detail) + ")"
	}
	return text
}

// operationDetail is an operation with its id and the step under way.
func operationDetail(r *monitor.RunningView) string {
	if r == nil {
		return "-"
	}
	return operationStep(r) + " (" + clean(r.ID) + ")"
}
