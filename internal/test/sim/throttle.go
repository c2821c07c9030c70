package sim

import (
	"maps"
	"regexp"
	"strconv"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

var (
	assignIfRE  = regexp.MustCompile(`GLOBAL (\w*binlog_\w+)=CAST\(IF\(([^,]+),(\d+),`)
	conditionRE = regexp.MustCompile(`@@global\.(\w+)(?: MOD (\d+))?=(\d+)`)
)

// throttleVariables returns a copy of the variables of both flavors.
func (s *server) throttleVariables() map[string]uint64 {
	values := map[string]uint64{"binlog_commit_wait_usec": 100_000}
	maps.Copy(values, s.throttleSet)
	return values
}

// groupCommit is what a probe shows.
func (s *server) groupCommit() topology.GroupCommit {
	set := s.throttleSet
	if s.c.opt.MySQL {
		return topology.GroupCommit{Count: set["binlog_group_commit_sync_no_delay_count"], Micros: set["binlog_group_commit_sync_delay"]}
	}
	return topology.GroupCommit{Count: set["binlog_commit_wait_count"], Micros: s.throttleVariables()["binlog_commit_wait_usec"]}
}

// setThrottle carries out a statement of throttle.CommitDelay or throttle.SpeedLimit, and reports whether it was one.
func (s *server) setThrottle(sql string) bool {
	assignments := assignIfRE.FindAllStringSubmatch(sql, -1)
	if assignments == nil {
		return false
	}
	before := s.throttleVariables()
	s.throttleSet = maps.Clone(before)
	for _, a := range assignments {
		holds := true
		for _, term := range conditionRE.FindAllStringSubmatch(a[2], -1) {
			value := before[term[1]]
			if divisor, err := strconv.ParseUint(term[2], 10, 64); err == nil {
				value %= divisor
			}
			holds = holds && strconv.FormatUint(value, 10) == term[3]
		}
		if holds {
			s.throttleSet[a[1]], _ = strconv.ParseUint(a[3], 10, 64)
		}
	}
	return true
}

// speedLimit is read_binlog_speed_limit.
func (s *server) speedLimit() uint64 { return s.throttleSet["read_binlog_speed_limit"] }

// readBudget is what an IO thread with a speed limit may read.
type readBudget struct {
	// usedUntil is when the bytes that it has read are paid for. It is at most two seconds in the past.
	usedUntil time.Duration
	// queueing is true while it waits for that with an event. A new limit does not shorten the wait.
	queueing bool
}

// waitForBudget returns how long the IO thread holds the next transaction back. It is called again after that time.
func (l *source) waitForBudget() time.Duration {
	a, now, limit := &l.budget, l.s.c.w.now, l.s.speedLimit()
	if a.queueing || limit == 0 || l.cursor >= len(l.from.log) {
		a.queueing = false
		return 0
	}
	cost := float64(l.from.data.rows[l.cursor].size) / float64(limit<<10)
	a.usedUntil = max(a.usedUntil, now-2*time.Second) + time.Duration(cost*float64(time.Second))
	a.queueing = a.usedUntil > now
	return max(a.usedUntil-now, 0)
}
