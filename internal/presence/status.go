package presence

import (
	"strconv"
	"time"
)

// Phase is how far the drain before a switchover has got. The holder of the server lock announces a phase, and the
// other monitors repeat it once they have done their part.
type Phase uint8

// The phases.
const (
	NoDrain Phase = iota
	Soon          // the monitors probe often, so that they see Hold at once
	Hold          // the server gets no new work
)

// The limits of the phase Hold. They apply whatever switchover_timeout is, because the clients that wait meanwhile have timeouts too.
const (
	// MaxDrain is how long open work may hold up the other clients. That work may itself be waiting for a connection that is held.
	// It fits a transaction of 2 s that begins at the end of monitor.DrainTime.
	MaxDrain = 3 * time.Second
	// MaxHold applies instead while a write or a commit is executing, because the server cannot become read-only before its end.
	// A transaction of that age has had its wait before the phase, and does not prolong it.
	MaxHold = 10 * time.Second
	// Slack is for an announcement and its answer to travel.
	Slack = 250 * time.Millisecond
)

// Status is what a monitor says about its clients on one server. Its bits follow those of the record, where
// versions that predate it do not look.
type Status struct {
	// Known is false for such a version.
	Known bool
	// Carries is true if the monitor has ports or proxies that a switchover has to wait for.
	Carries bool
	// Leaving is true if it is also about to restart. That is written as Carries without Known, to save a lookup.
	Leaving bool
	Phase   Phase
	// Drain and Maintenance are the server's settings as the monitor applies them.
	Drain, Maintenance bool
	// Avoided is true if the monitor keeps new readers off the server without a drain. Routers and older versions read that as Drain.
	Avoided bool
	// Connections can be read while it changes. Only whether it is zero is exact.
	Connections int
}

// Bits are written in descending order and read in ascending order, so a reader that sees a new
// setting also sees the connections that were open at that time.
const (
	bitKnown = iota
	bitCarries
	bitSoon
	bitHold
	bitDrain
	bitMaintenance
	bitConnected
	statusFlags
	countBits = 16
	// bitAvoided qualifies bitDrain. It follows the count of connections, where older versions do not look.
	bitAvoided  = statusFlags + countBits
	statusBits  = bitAvoided + 1
	maxCount    = 1<<countBits - 1
	statusStart = 8 * len(record{})
)

type statusWord uint32

func (w statusWord) bit(n int) bool { return w>>n&1 == 1 }

func (s Status) encode() statusWord {
	w := statusWord(min(max(s.Connections, 0), maxCount)) << statusFlags
	for n, set := range [statusBits]bool{
		bitKnown: s.Known && !s.Leaving, bitCarries: s.Carries || s.Leaving, bitSoon: s.Phase >= Soon, bitHold: s.Phase == Hold,
		bitDrain: s.Drain || s.Avoided, bitMaintenance: s.Maintenance, bitConnected: s.Connections > 0, bitAvoided: s.Avoided,
	} {
		if set {
			w |= 1 << n
		}
	}
	return w
}

func parseStatus(digits string) (w statusWord) {
	for n := range len(digits) {
		if digits[n] == '1' {
			w |= 1 << n
		}
	}
	return w
}

func (w statusWord) decode() Status {
	s := Status{Known: w.bit(bitKnown) || w.bit(bitCarries), Carries: w.bit(bitCarries), Maintenance: w.bit(bitMaintenance)}
	s.Drain, s.Avoided = w.bit(bitDrain) && !w.bit(bitAvoided), w.bit(bitDrain) && w.bit(bitAvoided)
	s.Leaving = s.Carries && !w.bit(bitKnown)
	switch {
	case w.bit(bitHold):
		s.Phase = Hold
	case w.bit(bitSoon):
		s.Phase = Soon
	}
	if w.bit(bitConnected) {
		s.Connections = max(int(w>>statusFlags&maxCount), 1)
	}
	return s
}

// width is how many bits to read next time.
func (w statusWord) width() int {
	if w.bit(bitConnected) || w.bit(bitDrain) {
		return statusBits
	}
	return statusFlags
}

// PhaseExpression yields the Phase that the holder of a server lock announces, for a reader without a Directory.
func PhaseExpression(marker, serverLock string) string {
	holder := "IS_USED_LOCK('" + serverLock + "')"
	held := func(n int) string {
		return "COALESCE(IS_USED_LOCK(CONCAT('" + marker + "_c'," + holder + ",'_" + strconv.Itoa(statusStart+n) + "'))=" + holder + ",0)"
	}
	return held(bitSoon) + "+" + held(bitHold)
}

// MarkRouter is an expression that marks a router's connection to the primary. A switchover waits for such
// connections to close.
func MarkRouter(marker string) string {
	return "GET_LOCK(CONCAT('" + marker + "_r',CONNECTION_ID()),0)"
}

// UnmarkRouter undoes MarkRouter, for a connection that stays open but sends nothing during the switchover.
func UnmarkRouter(marker string) string {
	return "RELEASE_LOCK(CONCAT('" + marker + "_r',CONNECTION_ID()))"
}

// ListRouters yields a row for each connection that MarkRouter has marked.
func ListRouters(marker string) string {
	return "SELECT ID FROM information_schema.PROCESSLIST WHERE IS_USED_LOCK(CONCAT('" + marker + "_r',ID))=ID"
}

// ListActiveRouters leaves out the connections that have been idle, or in one statement, for longer than limit.
func ListActiveRouters(marker string, limit time.Duration) string {
	return ListRouters(marker) + " AND TIME<=" + strconv.Itoa(int(limit/time.Second))
}
