package processlist

// Lock is a metadata lock for which a thread waits. A wait for a row lock has no state of its own.
type Lock uint8

const (
	// NoLock means that the thread waits for none of the others, or that its state is unknown.
	NoLock Lock = iota
	// GlobalLock is a global read lock or a backup lock, which another session holds or has requested.
	GlobalLock
	// TableFlush is the end of the statements that were using a table when it was flushed.
	TableFlush
	// TableLock is a lock on a whole table, as from LOCK TABLES.
	TableLock
)

// AwaitedLock reads the state of a thread.
func AwaitedLock(state string) Lock {
	switch state {
	case "Waiting for global read lock", "Waiting for commit lock", "Waiting for backup lock":
		return GlobalLock
	case "Waiting for table flush":
		return TableFlush
	case "Waiting for table metadata lock", "Waiting for table level lock":
		return TableLock
	}
	return NoLock
}

// LockWaitError is the error of a statement that timed out after it was seen to wait for a lock.
type LockWaitError struct {
	Lock Lock
	Err  error
}

func (e *LockWaitError) Error() string { return e.Err.Error() }

func (e *LockWaitError) Unwrap() error { return e.Err }
