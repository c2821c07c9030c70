package follower

import (
	"cmp"
	"time"
)

const (
	// DrainPoll is how often a follower looks while a switchover is announced.
	DrainPoll = 25 * time.Millisecond
	// NoticePoll replaces it once the switchover has been announced for LongNotice without holding writes.
	NoticePoll = 250 * time.Millisecond
	// LongNotice is more than a switchover needs unless it waits for a slow session or replica.
	LongNotice = 6 * time.Second
)

// DrainPace slows the followers that nobody counts, such as routers, during a long announcement.
type DrainPace struct{ announcedAt time.Duration }

// Next returns the pause before the next look. onlyAnnounced is true while a switchover is announced and writes continue.
func (p *DrainPace) Next(onlyAnnounced bool, now time.Duration) time.Duration {
	if !onlyAnnounced {
		p.announcedAt = 0
	} else if p.announcedAt = cmp.Or(p.announcedAt, now); now-p.announcedAt > LongNotice {
		return NoticePoll
	}
	return DrainPoll
}
