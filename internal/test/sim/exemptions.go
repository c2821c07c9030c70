package sim

// exemption is a known limit of an invariant. The checker takes one only where the invariant would otherwise
// be violated, and only because of something that happened in the run. docs/safety.md explains each.
type exemption struct {
	rule, name string
	// ceiling is the percentage of random runs that may need it. More means that it hides something new.
	ceiling float64
}

func (e exemption) String() string { return e.rule + " " + e.name }

// exemptions lists all of them.
var exemptions []exemption

func exempt(rule, name string, ceiling float64) exemption {
	e := exemption{rule, name, ceiling}
	exemptions = append(exemptions, e)
	return e
}

var (
	e2Unmanaged = exempt("E2", "unmanaged-writable", 1)
	e2Revoked   = exempt("E2", "revoked-primary", 1)
	e2Forged    = exempt("E2", "forged-reset", 0.5)

	e3MinorityFencing = exempt("E3", "minority-fencing", 9)

	p1NoCopy           = exempt("P1", "no-reachable-copy", 6)
	p1LateReturn       = exempt("P1", "late-return", 0.1)
	p1OnlyOnWriter     = exempt("P1", "only-on-writer", 0.1)
	p1RelayLog         = exempt("P1", "relay-log-lost", 0.5)
	p1StoppedApplier   = exempt("P1", "stopped-applier", 0.1)
	p1MissedReplica    = exempt("P1", "missed-replica", 0.5)
	p1RestartedReplica = exempt("P1", "restarted-replica", 0.3)
	p1MissedPromotion  = exempt("P1", "missed-promotion", 0.1)
	p1Unmanaged        = exempt("P1", "unmanaged-writable", 0.1)
	p1ReusedGTID       = exempt("P1", "reused-gtid", 1)
	p1SkippedOwn       = exempt("P1", "skipped-own-writes", 0.1)

	p2DelayedWrite   = exempt("P2", "delayed-write", 12)
	p2KeptConnection = exempt("P2", "kept-connection", 0.3)
	p2StaleLock      = exempt("P2", "stale-lock", 9)
	p2Unmanaged      = exempt("P2", "unmanaged-writable", 2)
	p2Revoked        = exempt("P2", "revoked-primary", 1)
	p2Forged         = exempt("P2", "forged-reset", 0.5)

	p3Unmanaged = exempt("P3", "unmanaged-writable", 0.1)

	r2BinlogLoss = exempt("R2", "binlog-loss", 0.1)

	l1Diverged       = exempt("L1", "diverged", 3)
	l1Ambiguous      = exempt("L1", "ambiguous-primary", 1)
	l1Rebuild        = exempt("L1", "unfinished-rebuild", 0.5)
	l1BinlogLoss     = exempt("L1", "binlog-loss", 1)
	l1Errant         = exempt("L1", "errant-server", 14)
	l1WaitingCommits = exempt("L1", "waiting-commits", 9)
	l1Interrupted    = exempt("L1", "interrupted-batch", 0.3)

	n1Interrupted = exempt("N1", "interrupted-batch", 1)
)

// excuse records that the run needs an exemption.
func (k *checker) excuse(e exemption) {
	if k.c.stats.Exempt[e.String()] == 0 {
		k.c.w.logf("EXEMPT %s", e)
	}
	k.c.stats.Exempt[e.String()] = 1
}
