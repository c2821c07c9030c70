package sim

import (
	"maps"
	"regexp"
	"strconv"

	"github.com/lockstep-ha/lockstep/topology"
)

var (
	assignIfRE  = regexp.MustCompile(`GLOBAL (binlog_\w+)=CAST\(IF\(([^,]+),(\d+),`)
	conditionRE = regexp.MustCompile(`@@global\.(\w+)(?: MOD (\d+))?=(\d+)`)
)

// groupCommitVariables returns a copy of the variables of both flavors.
func (s *server) groupCommitVariables() map[string]uint64 {
	values := map[string]uint64{"binlog_commit_wait_usec": 100_000}
	maps.Copy(values, s.groupCommitSet)
	return values
}

// groupCommit is what a probe shows.
func (s *server) groupCommit() topology.GroupCommit {
	set := s.groupCommitSet
	if s.c.opt.MySQL {
		return topology.GroupCommit{Count: set["binlog_group_commit_sync_no_delay_count"], Micros: set["binlog_group_commit_sync_delay"]}
	}
	return topology.GroupCommit{Count: set["binlog_commit_wait_count"], Micros: s.groupCommitVariables()["binlog_commit_wait_usec"]}
}

// setGroupCommit carries out a statement of throttle.CommitDelay, and reports whether it was one.
func (s *server) setGroupCommit(sql string) bool {
	assignments := assignIfRE.FindAllStringSubmatch(sql, -1)
	if assignments == nil {
		return false
	}
	before := s.groupCommitVariables()
	s.groupCommitSet = maps.Clone(before)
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
			s.groupCommitSet[a[1]], _ = strconv.ParseUint(a[3], 10, 64)
		}
	}
	return true
}
