package presence

// A candidate of package leader may share its account with a pool. The names of its other locks depend on its election, and
// MariaDB lists locks only with a plugin, so the candidate also holds a lock whose name a monitor can derive.
const (
	// CandidateLock is an expression for that name in the candidate's own session.
	CandidateLock = "CONCAT('" + candidatePrefix + "',CONNECTION_ID())"
	// IsCandidate is true for a row of the process list whose connection holds the lock.
	IsCandidate = "(IS_USED_LOCK(CONCAT('" + candidatePrefix + "',ID))<=>ID)"

	candidatePrefix = "lockstep_candidate_"
)
