package backend

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
)

// The server's clock is divided into slots. A follower searches those of a little more than one interval.
const (
	slotsPerInterval = 16
	searchedSlots    = 20
)

// heartbeat tells followers when the holder of the server lock last sent a probe: in each one, the holder takes a lock
// that is named after the server's time. The process list shows the same, but the server copies all its sessions for
// every reader. The value belongs to one session.
type heartbeat struct {
	slot time.Duration
	// own is the slot whose lock this session has taken, and seen that of the holder at the last probe; zero for none.
	own, seen uint64
	// believed is true if seen has directly followed an earlier heartbeat. One that appears after a gap may be old,
	// if the server's clock was set back.
	believed bool
}

func newHeartbeat(t locks.Timing) heartbeat {
	return heartbeat{slot: max(t.Interval/slotsPerInterval, time.Millisecond).Truncate(time.Millisecond)}
}

// now is an expression for the slot in which the statement began.
func (h *heartbeat) now() string {
	return fmt.Sprintf("@@timestamp*1000 DIV %d", h.slot.Milliseconds())
}

// lock is an expression for the name of a lock. Monitors with different intervals do not find each other's.
func (h *heartbeat) lock(connection uint64, slot string) string {
	return fmt.Sprintf("CONCAT('lockstep_h%d_%d_',%s)", connection, h.slot.Milliseconds(), slot)
}

// write returns the columns that replace this session's heartbeat, or only withdraw it.
func (h *heartbeat) write(session uint64, beat bool) (columns []string) {
	if beat {
		columns = append(columns, "IF(GET_LOCK("+h.lock(session, h.now())+",0),"+h.now()+",0) AS h_own")
	}
	if h.own != 0 {
		columns = append(columns, "RELEASE_LOCK("+h.lock(session, fmt.Sprint(h.own))+") AS h_old")
		h.own = 0
	}
	return columns
}

// search returns the columns that find the heartbeat of another connection.
func (h *heartbeat) search(holder uint64) []string {
	slots := make([]string, searchedSlots)
	for age := range slots {
		slots[age] = "IS_USED_LOCK(" + h.lock(holder, fmt.Sprintf("%s-%d", h.now(), age)) + ")"
	}
	return []string{fmt.Sprintf("%d AS h_holder", holder), h.now() + " AS h_now",
		fmt.Sprintf("FIELD(%d,%s) AS h_age", holder, strings.Join(slots, ","))}
}

// read takes in the answer to those columns, and dates the holder's last probe in the row if it can.
func (h *heartbeat) read(answer sqlrows.Row, row *locks.Row) {
	number := func(column string) uint64 {
		n, _, _ := answer.Uint(column) // a column that was not asked for counts as zero
		return n
	}
	h.own = cmp.Or(number("h_own"), h.own)
	age := number("h_age") // 1 for the present slot, so it is rounded up
	if age == 0 || number("h_holder") != row.ServerLock.Holder.ConnectionID {
		h.seen, h.believed = 0, false
		return
	}
	if slot := number("h_now") + 1 - age; slot != h.seen {
		h.seen, h.believed = slot, h.seen != 0 && slot > h.seen
	}
	if h.believed {
		row.Heartbeat, row.Statement, row.Idle = true, h.seen, time.Duration(min(age, searchedSlots))*h.slot
	}
}

// heartbeatColumns are this probe's part of the heartbeat. Without one, followers read the process list, and so see
// a wait for disk space themselves. They also do after an absence, when they must know whether the holder is in a statement:
// a heartbeat does not show that, and a statement from before a freeze would pass for new activity.
func (p *prober) heartbeatColumns(last locks.Row, brief, waitsForSpace bool) []string {
	columns := p.heartbeat.write(p.sess.id, last.ServerLock.State == locks.Self && !waitsForSpace)
	established := p.f.cfg.Now()-p.sess.openedAt >= p.f.cfg.Timing.WaitTimeout
	if holder := last.ServerLock.Holder; last.ServerLock.State == locks.Other && holder.Trusted && established && !brief {
		columns = append(columns, p.heartbeat.search(holder.ConnectionID)...)
	}
	return columns
}
