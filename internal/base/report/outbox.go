package report

import (
	"reflect"
	"regexp"
	"time"
)

const (
	// A change is sent once it has lasted for settleTime, so that the steps of a quick failover cost nothing.
	// A report that keeps changing is sent after maxDelay.
	settleTime = 750 * time.Millisecond
	maxDelay   = 3 * time.Second
	// Ages and counters are refreshed only now and then: more often while something is in progress.
	refreshTime     = 30 * time.Second
	busyRefreshTime = 10 * time.Second
	// readerTime is the pause between two reports for each monitor, because all of them read each report.
	readerTime = 40 * time.Millisecond
)

// Outbox decides when the primary monitor's report is replaced. The zero value holds the empty report.
type Outbox struct {
	packed       Packed
	sent, latest draft
	// changedAt is when the gist last changed, and behindAt when it began to differ from the one that was sent.
	sentAt, changedAt, behindAt time.Duration
}

// draft is a report, and that report without its ages and counters.
type draft struct{ report, gist Report }

var number = regexp.MustCompile(`\b\d[\w.µ]*( (ms|s|min|h)\b)?`)

func draftOf(r Report) draft {
	gist := r.rewritten(func(kind field, text string) string {
		if kind == prose || kind == advice {
			return number.ReplaceAllLiteralString(text, "0")
		}
		return text
	})
	for i := range gist.Rebuilds {
		gist.Rebuilds[i].Percent, gist.Rebuilds[i].ElapsedMS = nil, 0
	}
	return draft{r, gist}
}

// Update takes in the report of a tick, and returns the report that belongs on the servers.
func (o *Outbox) Update(r Report, now time.Duration, monitors int) Packed {
	if r.Empty() {
		*o = Outbox{sentAt: o.sentAt}
		return ""
	}
	if reflect.DeepEqual(o.latest.gist, o.sent.gist) {
		o.behindAt = now
	}
	if before := o.latest; !reflect.DeepEqual(r, before.report) {
		if o.latest = draftOf(r); !reflect.DeepEqual(o.latest.gist, before.gist) {
			o.changedAt = now
		}
	}
	allClear := o.sent.report.HasFindings() && !r.HasFindings()
	if allClear || o.due(now) && now-o.sentAt >= time.Duration(monitors)*readerTime {
		o.packed, o.sent, o.sentAt = Pack(r), o.latest, now
	}
	return o.packed
}

func (o *Outbox) due(now time.Duration) bool {
	switch r := o.latest.report; {
	case reflect.DeepEqual(r, o.sent.report):
		return false
	case o.sent.report.urgent() && !r.urgent():
		return true
	case !reflect.DeepEqual(o.latest.gist, o.sent.gist):
		return now-o.changedAt >= settleTime || now-o.behindAt >= maxDelay
	case r.urgent() || len(r.Rebuilds) > 0:
		return now-o.sentAt >= busyRefreshTime
	}
	return now-o.sentAt >= refreshTime
}
