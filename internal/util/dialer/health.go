package dialer

import (
	"cmp"
	"fmt"
	"net"
	"time"
)

const (
	// refreshEvery is the pause between the background lookups of a name, and recheckEvery the pause after a bad one.
	refreshEvery = 10 * time.Second
	recheckEvery = 2 * time.Second
	// One bad lookup can be a lost packet, and one good lookup can be the turn of the name server that still runs.
	badToReport = 2
	goodToClear = 4
	// stalledLookup is more than one lost packet costs.
	stalledLookup = 7 * time.Second
)

const lookupsFail = "name lookups fail"

// health counts the slow or failed lookups of a name, and the good lookups since the last of them.
type health struct {
	bad, good int
	problem   string
}

// countDelay is how many bad lookups a duration amounts to.
func countDelay(took time.Duration) int {
	switch {
	case took > stalledLookup:
		return badToReport
	case took > slowLookup:
		return 1
	}
	return 0
}

func (h health) after(l *lookup) health {
	took := l.ended.Sub(l.began)
	bad := h.bad + max(countDelay(took), 1)
	switch {
	case isNotFound(l.err):
		return health{bad: bad, problem: "name lookups find no such host"}
	case l.err != nil:
		return health{bad: bad, problem: lookupsFail}
	case l.wasSlow():
		return health{bad: bad, problem: fmt.Sprintf("name lookups take %v", took.Round(time.Second))}
	}
	if h.good++; h.good >= goodToClear {
		return health{}
	}
	return h
}

// Refresh looks up the host of a host:port in the background, if that is due. Call it regularly for a server that may be needed.
func (r *Resolver) Refresh(address string) {
	host, _, named := splitName(address)
	if !named {
		return
	}
	n, pause := r.historyOf(host), refreshEvery
	if n.health.bad > 0 {
		pause = recheckEvery
	}
	if n.latest == nil || time.Since(n.latest.ended) >= pause {
		r.startLookup(host)
	}
}

// Problem describes what is wrong with the recent lookups for a host:port. The description is "" if nothing is.
func (r *Resolver) Problem(address string) (host, description string) {
	host, _, _ = net.SplitHostPort(address)
	n := r.historyOf(host)
	bad := n.health.bad
	if n.pending != nil {
		bad += countDelay(time.Since(n.pending.began))
	}
	if bad < badToReport {
		return host, ""
	}
	return host, cmp.Or(n.health.problem, lookupsFail)
}

// MayResolve reports whether the first lookup for a host:port is still running, or the latest has succeeded.
func (r *Resolver) MayResolve(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	n := r.historyOf(host)
	if n.latest == nil {
		return n.pending != nil
	}
	return n.latest.err == nil
}
