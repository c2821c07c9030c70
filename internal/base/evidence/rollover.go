package evidence

import "github.com/lockstep-ha/lockstep/topology"

// Semi-sync compares the names of binary logs as text, so binlog.1000000 comes before binlog.999999. While the primary
// remembers an acknowledgement with the shorter name, no commit waits. Turning semi-sync off makes it forget, but a
// replica that connects with a position in such a file reminds it.
//
// The monitor therefore does not turn semi-sync off and on as a cure. Only purging the old files keeps the defect away,
// even on a server that has restarted or that passed the number as a replica, and the monitor cannot know whether a backup
// or an absent replica needs them. Commits would also have to be blocked meanwhile, but a lock ends with the session of a
// monitor that dies, and MariaDB's read_only does not stop privileged accounts.
//
// Instead, every monitor reads the number from the server and from its replicas, and SemiSync.Weakness passes the result
// on. The state table keeps it for monitors that start later.

const (
	firstRollover = 1_000_000
	// rolloverWarning is 18 days at 2 MB/s, with files of 64 MiB.
	rolloverWarning = 50_000
	// rolloverMargin is more files than a server fills between two readings of its number.
	rolloverMargin = 100
)

// Rollover is what is known about a server whose binary log names get another digit. Both fields are the first number
// with that many digits, or zero. It is stored as JSON.
type Rollover struct {
	// Reached is set shortly before the server gets there.
	Reached uint64 `json:"reached"`
	// Cleared is set once the server neither has nor remembers a shorter name.
	Cleared uint64 `json:"cleared,omitempty"`
}

// Unsafe reports whether the server, as a primary, may confirm commits without an acknowledgement.
func (r Rollover) Unsafe() bool { return r.Reached > r.Cleared }

// Merge adds what another monitor knows.
func (r Rollover) Merge(other Rollover) Rollover {
	return Rollover{max(r.Reached, other.Reached), max(r.Cleared, other.Cleared)}
}

// AtLeast takes in a number that the server has had.
func (r Rollover) AtLeast(number uint64) Rollover {
	return r.Merge(Rollover{Reached: lastRollover(number + rolloverMargin)})
}

// At takes in the current number, which a reset or a rebuild may have lowered.
func (r Rollover) At(number uint64) Rollover {
	return Rollover{Cleared: min(r.Cleared, lastRollover(number))}.AtLeast(number)
}

// RolloverSample is the number of a server's oldest binary log and, read after it, how often commits have waited.
type RolloverSample struct{ Oldest, Waits uint64 }

// Sampled takes in two successive samples, and a probe that is newer than the first. Once the shorter names are gone, a
// commit that waits proves that they are forgotten. So does semi-sync that is off, but only on a replica: a primary
// that has restarted may still have commits that it confirmed alone.
func (r Rollover) Sampled(first, second RolloverSample, s *topology.Server) Rollover {
	off := s.SemiSync.Known && !s.SemiSync.PrimaryOn && s.ReadOnly == topology.Yes && len(s.Replication) > 0
	if off || second.Waits > first.Waits {
		r.Cleared = max(r.Cleared, lastRollover(min(first.Oldest, second.Oldest)))
	}
	return r
}

// MeantLossless reports whether only a rollover, if anything, weakens semi-sync. A rollover withdraws the claims and
// permissions that rest on the wait, but none of the precautions that keep confirmed commits.
func MeantLossless(settings topology.SemiSync) bool {
	settings.Rollover = false
	return settings.Weakness() == ""
}

// ComingRollover returns the rollover that a number is close to; zero for none.
func ComingRollover(number uint64) uint64 {
	if next := lastRollover(number + rolloverWarning); next > number {
		return next
	}
	return 0
}

// SurvivesRollover reports whether a server is known to compare the names correctly.
func SurvivesRollover(s *topology.Server) bool {
	v := s.Version
	backported := v.Major == 8 && (v.Minor == 0 && v.Patch >= 45 || v.Minor == 4 && v.Patch >= 8)
	return s.Flavor == topology.MySQL && (v.AtLeast(9, 7, 0) || backported)
}

func lastRollover(number uint64) (last uint64) {
	for n := uint64(firstRollover); n <= number; n *= 10 {
		last = n
	}
	return last
}
