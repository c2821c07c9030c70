package sim

import (
	"regexp"
	"strconv"
	"time"
)

var delayRE = regexp.MustCompile(`(?:MASTER|SOURCE)_DELAY=(\d+)`)

// setDelay takes the delay from a statement that has changed a connection. Without one, the connection keeps its delay.
func (l *source) setDelay(sql string) {
	if m := delayRE.FindStringSubmatch(sql); m != nil {
		seconds, _ := strconv.Atoi(m[1])
		l.delay = time.Duration(seconds) * time.Second
	}
}

// remainingDelay is for how long the SQL thread still holds back its next transaction.
func (l *source) remainingDelay() time.Duration {
	if l.delay == 0 || !l.sql || len(l.relay) == 0 {
		return 0
	}
	return max(l.s.arrived[l.relay[0]].at+l.delay-l.s.c.w.now, 0)
}

// waitsOutDelay reports whether the next transaction is too young, and applies it later then. STOP SLAVE interrupts that wait.
func (l *source) waitsOutDelay() bool {
	w, left := l.s.c.w, l.remainingDelay()
	if left > 0 && l.delayedUntil != w.now+left {
		l.delayedUntil = w.now + left
		w.after(left, l.apply)
	}
	return left > 0
}
