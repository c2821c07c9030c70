package forward

import (
	"sync/atomic"
	"time"
)

const (
	// spotShare limits spot checks to one part in so many of the time, for a distant or busy primary.
	spotShare = 50
	// spotAllowance is the debt up to which every reply is checked.
	spotAllowance = 8 * readEvery
	// spotFloor is the threshold just beyond the allowance. It doubles with each further readEvery of debt.
	spotFloor = 500 * time.Microsecond
)

// check is what a reply has to wait for.
type check uint8

const (
	noCheck check = iota
	// spotCheck is a query at once, which the spotBudget pays for.
	spotCheck
	// fullCheck is the next regular query, whatever that costs.
	fullCheck
	// runningCheck is a fullCheck that a refusal passes too, because a server that shuts down accepts no connection.
	runningCheck
)

// replyTimer is the timing of one connection.
type replyTimer struct {
	// lastData is when data last passed in either direction. A request that gets no reply is thus forgotten with the next.
	lastData atomic.Int64
	asking   atomic.Bool
	// replied counts the bytes since the last request. Only the stream of replies uses it.
	replied int
}

func (t *replyTimer) request(now time.Duration) {
	t.lastData.Store(int64(now))
	t.asking.Store(true)
}

// reply notes n bytes from the server. It returns when data last passed, and whether the bytes continue a large result.
func (t *replyTimer) reply(now time.Duration, n int) (silentSince time.Duration, streaming bool) {
	if t.asking.Swap(false) {
		t.replied = 0
	}
	streaming = t.replied >= largeBuffer
	t.replied = min(t.replied+n, largeBuffer)
	return time.Duration(t.lastData.Swap(int64(now))), streaming
}

// checkFor notes n bytes from the server on a connection, and decides whether they are held.
func (g *gate) checkFor(t *replyTimer, now time.Duration, n int) check {
	silentSince, streaming := t.reply(now, n)
	switch v := g.verdict.Load(); {
	case !v.Active:
		return noCheck
	case int64(silentSince) < g.killedAt.Load():
		return fullCheck
	case streaming && now-silentSince < v.Path.Slow():
		return noCheck
	case v.Suspects(now - silentSince):
		return fullCheck
	case v.Alone:
		return runningCheck
	case v.prompt && now-silentSince >= v.Path.Usual()+g.budget.threshold(now):
		return spotCheck
	}
	return noCheck
}

// spotBudget chooses the replies that are checked although they are not slow. A killed commit has waited
// for longer than usual, so the budget of one check a second goes to the slowest replies. On a quiet port it covers all.
type spotBudget struct {
	// repaidAt is when the checks so far will have been paid for.
	repaidAt atomic.Int64
}

// threshold is the delay beyond the usual one from which a reply gets a spot check.
func (b *spotBudget) threshold(now time.Duration) time.Duration {
	excess := time.Duration(b.repaidAt.Load()) - now - spotAllowance
	if excess <= 0 {
		return 0
	}
	const doublingsToSlowReply = 9 // on the longest path
	return spotFloor << min(excess/readEvery, doublingsToSlowReply)
}

// spend pays for a check. Only one goroutine may call it.
func (b *spotBudget) spend(now, took time.Duration) {
	// One query that meets a pause of the server must not suspend the checks for minutes.
	price := min(max(readEvery, spotShare*took), spotAllowance)
	b.repaidAt.Store(max(b.repaidAt.Load(), int64(now)) + int64(price))
}
