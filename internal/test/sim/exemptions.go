package sim

// exemption is a known limit of an invariant. The checker takes one only where the invariant would otherwise
// be violated, and only because of something that happened in the run. docs/design/guarantees.md explains each.
type exemption struct {
	rule, name string
	// installed and other are the percentages of the random runs of such clusters that may need it.
	// More means that it hides something new.
	installed, other float64
	// unprepared marks those that are not granted on a cluster with the settings of prepare.
	unprepared bool
}

func (e exemption) String() string { return e.rule + " " + e.name }

// exemptions lists all of them.
var exemptions []exemption

func exempt(rule, name string, installed, other float64) exemption {
	exemptions = append(exemptions, exemption{rule, name, installed, other, false})
	return exemptions[len(exemptions)-1]
}

func exemptUnprepared(rule, name string, ceiling float64) exemption {
	exemptions = append(exemptions, exemption{rule, name, 0, ceiling, true})
	return exemptions[len(exemptions)-1]
}

var (
	e2Unmanaged = exempt("E2", "unmanaged-writable", 0.5, 0.5)
	e2Revoked   = exempt("E2", "revoked-primary", 31, 3)
	e2Forged    = exempt("E2", "forged-reset", 0.25, 0.25)

	e3MinorityFencing = exempt("E3", "minority-fencing", 0, 8.75)

	e4Unmanaged = exempt("E4", "unmanaged-writable", 0.5, 0.5)
	e4Forged    = exempt("E4", "forged-reset", 0.75, 0.25)

	e5Unmanaged = exempt("E5", "unmanaged-writable", 0.5, 0.5)
	e5Forged    = exempt("E5", "forged-reset", 0.75, 0.25)
	e5Missed    = exempt("E5", "missed-announcement", 1, 1)

	p1NoCopy           = exemptUnprepared("P1", "no-copy", 10.5)
	p1Unreachable      = exemptUnprepared("P1", "no-reachable-copy", 1.75)
	p1LateReturn       = exemptUnprepared("P1", "late-return", 0.5)
	p1OnlyOnWriter     = exemptUnprepared("P1", "only-on-writer", 1.25)
	p1RelayLog         = exemptUnprepared("P1", "relay-log-lost", 0.25)
	p1MissedReplica    = exempt("P1", "missed-replica", 0.25, 0.25)
	p1RestartedReplica = exempt("P1", "restarted-replica", 0.75, 0.25)
	p1MissedPromotion  = exemptUnprepared("P1", "missed-promotion", 0.25)
	p1Unmanaged        = exempt("P1", "unmanaged-writable", 0.5, 0.5)
	p1ReusedGTID       = exemptUnprepared("P1", "reused-gtid", 5)
	p1StartsWritable   = exemptUnprepared("P1", "starts-writable", 1.75)
	p1SkippedOwn       = exemptUnprepared("P1", "skipped-own-writes", 0.25)

	p2DelayedWrite   = exempt("P2", "delayed-write", 42, 19)
	p2KeptConnection = exempt("P2", "kept-connection", 1.75, 1)
	p2StaleLock      = exempt("P2", "stale-lock", 16, 8.5)
	p2Unmanaged      = exempt("P2", "unmanaged-writable", 1, 1.75)
	p2Revoked        = exempt("P2", "revoked-primary", 13, 2)
	p2Forged         = exempt("P2", "forged-reset", 0.25, 0.25)

	p3Unmanaged = exempt("P3", "unmanaged-writable", 0.25, 0.25)

	p4KilledWait     = exempt("P4", "killed-wait", 15.5, 14)
	p4Shutdown       = exempt("P4", "shutdown", 5, 3)
	p4Unmanaged      = exempt("P4", "unmanaged-writable", 0.75, 5)
	p4NoAcknowledger = exempt("P4", "no-acknowledger", 0.75, 5)

	d1BinlogLoss = exemptUnprepared("D1", "lost-binlog-end", 1.75)
	d1ReusedGTID = exemptUnprepared("D1", "reused-gtid", 2.5)
	d1SkippedOwn = exemptUnprepared("D1", "skipped-own-writes", 0.25)

	r3KilledWait = exempt("R3", "killed-wait", 0, 0.25)
	r3BinlogLoss = exemptUnprepared("R3", "lost-binlog-end", 1.25)
	r2BinlogLoss = exemptUnprepared("R2", "lost-binlog-end", 0.25)

	a2NoWriteProbe = exempt("A2", "no-write-probe", 0, 1)

	l1Diverged        = exempt("L1", "diverged", 3, 3.75)
	l1Ambiguous       = exempt("L1", "ambiguous-primary", 0.5, 1.25)
	l1Rebuild         = exempt("L1", "unfinished-rebuild", 3, 4.25)
	l1BinlogLoss      = exempt("L1", "binlog-loss", 3.75, 13)
	l1Unmanaged       = exempt("L1", "unmanaged-writable", 0.5, 2.5)
	l1MissedPromotion = exemptUnprepared("L1", "missed-promotion", 0.25)
	l1NoAcknowledger  = exempt("L1", "no-acknowledger", 1, 1.25)
	l1MissingBinlog   = exempt("L1", "missing-binlog", 1.25, 0.25)
	l1Errant          = exempt("L1", "errant-server", 10, 9.5)
	l1WaitingCommits  = exempt("L1", "waiting-commits", 3.5, 7.5)
	l1Detached        = exempt("L1", "detached-replica", 9, 0)
	l1Interrupted     = exempt("L1", "no-state-table", 0, 0.25)
)

// pairCeilings replace those of installed clusters in the sweeps of pairLayouts.
var pairCeilings = map[exemption]float64{
	p4NoAcknowledger: 0, l1NoAcknowledger: 0, // the row "alone" takes their place
	p4Unmanaged:  3,   // an operator who opens any server hits the restarted primary more often
	l1BinlogLoss: 7.5, // a delayed replica receives waiting commits, and cannot be promoted when a crash has removed them
}

// excuse records that the run needs an exemption.
func (k *checker) excuse(e exemption) {
	if k.c.stats.Exempt[e.String()] == 0 {
		k.c.w.logf("EXEMPT %s", e)
	}
	k.c.stats.Exempt[e.String()] = 1
	if k.judged != nil {
		k.judged.excuse = e.String()
	}
}

// excuses is excuse for an exemption that may not be granted in this run. It reports whether it was.
func (k *checker) excuses(e exemption) bool {
	if e.unprepared && k.c.opt.prepared() {
		return false
	}
	k.excuse(e)
	return true
}
