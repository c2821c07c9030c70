package workload

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/topology"
)

// Stuck is why a commit does not end.
type Stuck uint8

// The reasons, of which a later one explains the earlier ones.
const (
	NotStuck   Stuck = iota
	InCommit         // the storage has stalled, or the commit is large
	ForSpace         // the disk is full
	ForReplica       // no replica acknowledges
)

// Statement is a running statement. Name has only its keywords, because its text can hold secrets.
type Statement struct {
	Client
	Name string
}

// Blockage is what the process list shows while a write waits for a lock.
type Blockage struct {
	// Visible is false if the list has no session of another account, as without the PROCESS privilege.
	Visible bool
	Commit  Stuck
	// Request has asked for the lock or the flush, and has not got it. It is nil if there is none, as when the lock is held.
	Request *Statement
	// Obstacle is the oldest statement for which the request or the flush may be waiting. The servers do not say which it is.
	Obstacle *Statement
	// Flushes is true if the obstacle holds up a flush of its tables. They then stay blocked until the obstacle ends.
	Flushes bool
}

// lockRequests are the statements that writes queue behind.
var lockRequests = []struct {
	name string
	text *regexp.Regexp
	// causes are the waits that it explains. NoLock is among them if it stops every write, so that no wait needs to be seen.
	causes []processlist.Lock
}{
	{"FLUSH TABLES WITH READ LOCK", regexp.MustCompile(`(?is)^FLUSH\b.*\bTABLES?\s+WITH\s+READ\s+LOCK`),
		[]processlist.Lock{processlist.NoLock, processlist.GlobalLock, processlist.TableFlush}},
	{"FLUSH TABLES", regexp.MustCompile(`(?is)^FLUSH\b.*\bTABLES?\b`), []processlist.Lock{processlist.TableFlush}},
	{"BACKUP STAGE", regexp.MustCompile(`(?i)^BACKUP\s+STAGE\s+(FLUSH|BLOCK)`), []processlist.Lock{processlist.GlobalLock}},
	{"SET GLOBAL read_only", regexp.MustCompile(`(?i)^SET\b[^'"]*GLOBAL.(super_)?read_only\s*=`),
		[]processlist.Lock{processlist.GlobalLock}},
}

var (
	// The state "query end" does not count, because MySQL also shows it during a rollback.
	commitState = regexp.MustCompile(`(?i)^(commit|commit implicit|waiting for handler commit)$`)
	readVerb    = regexp.MustCompile(`(?i)^\(*(SELECT|WITH|SHOW|DO)\b`)
	lockingRead = regexp.MustCompile(`(?i)\bFOR\s+UPDATE\b`)
	tableless   = regexp.MustCompile(`(?i)^((SHOW|DO|FLUSH|BACKUP|SET)\b|SELECT\s+(SLEEP|GET_LOCK)\([^)]*\)$)`)
	firstWord   = regexp.MustCompile(`^[A-Za-z]+\b`)
)

// FindBlockage reads the process list of a server on which a write has timed out. awaited is what that write waited for.
func FindBlockage(f topology.Flavor, threads []processlist.Thread, awaited processlist.Lock) Blockage {
	b := Blockage{Visible: slices.ContainsFunc(threads, func(t processlist.Thread) bool { return t.User != threads[0].User })}
	running := oldestFirst(f, threads)
	for _, t := range running {
		if t.Time >= Long+rounding(f) {
			b.Commit = max(b.Commit, stuckIn(t))
		}
	}
	b.Flushes = awaited == processlist.TableFlush
	for i, t := range running {
		if name := requestName(t, awaited); name != "" {
			b.Request, b.Flushes = statementOf(t, name), b.Flushes || processlist.AwaitedLock(t.State) == processlist.TableFlush
			running = running[:i]
			break
		}
	}
	if i := slices.IndexFunc(running, b.mayBeObstacle); i >= 0 && (b.Request != nil || b.Flushes) {
		b.Obstacle = statementOf(running[i], cmp.Or(strings.ToUpper(firstWord.FindString(running[i].Statement)), "statement"))
	}
	return b
}

// oldestFirst returns the threads with a statement, from its verb on. It leaves out the appliers of an external channel,
// which wait in a commit for each other.
func oldestFirst(f topology.Flavor, threads []processlist.Thread) (running []processlist.Thread) {
	for _, t := range threads {
		if t.Statement != "" && !t.Replicates(f) {
			t.Statement = fromVerb(t.Statement)
			running = append(running, t)
		}
	}
	// Ages are whole seconds, and an obstacle has begun before the statements that queue behind the request.
	slices.SortStableFunc(running, func(a, b processlist.Thread) int {
		return cmp.Or(cmp.Compare(b.Time, a.Time), cmp.Compare(queueRank(a), queueRank(b)))
	})
	return running
}

// queueRank is 1 for a thread that waits for a global lock or a flush, and otherwise 0.
func queueRank(t processlist.Thread) int {
	if lock := processlist.AwaitedLock(t.State); lock == processlist.GlobalLock || lock == processlist.TableFlush {
		return 1
	}
	return 0
}

func stuckIn(t processlist.Thread) Stuck {
	switch {
	case unconfirmed.MatchString(t.State):
		return ForReplica
	case t.State == mariadb.WaitsForSpace && !readVerb.MatchString(t.Statement): // a read only fills the temporary directory
		return ForSpace
	case commitState.MatchString(t.State):
		return InCommit
	}
	return NotStuck
}

// requestName returns the name of a thread's statement if that explains a wait, and otherwise "".
func requestName(t processlist.Thread, awaited processlist.Lock) string {
	for _, r := range lockRequests {
		if r.text.MatchString(t.Statement) && slices.Contains(r.causes, awaited) {
			return r.name
		}
	}
	return ""
}

// mayBeObstacle allows for the difference that a flush waits for any statement with a table, and a lock only for writes.
func (b Blockage) mayBeObstacle(t processlist.Thread) bool {
	onlyReads := readVerb.MatchString(t.Statement) && !lockingRead.MatchString(t.Statement)
	return queueRank(t) == 0 && !tableless.MatchString(t.Statement) && (b.Flushes || !onlyReads)
}

func statementOf(t processlist.Thread, name string) *Statement {
	return &Statement{Client{ID: t.ID, User: t.User, Host: t.Host, Running: t.Time}, name}
}
