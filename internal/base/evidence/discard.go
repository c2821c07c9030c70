package evidence

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// Codes of the objections to discarding transactions.
const (
	// CodeModified means that the server has transactions that it did not write as the primary.
	CodeModified = "modified"
	// CodeConfirmed means that a client may have seen one of the transactions committed.
	CodeConfirmed = "confirmed"
)

// Disposal is a way to discard the transactions that only a former primary has.
type Disposal uint8

// The ways.
const (
	ByFlashback Disposal = iota
	ByRestart
	ByRebuild
)

// Surplus is what is known about the transactions that only a former primary has. The zero value proves nothing.
type Surplus struct {
	Transactions int
	// Foreign is true if another server wrote one of them.
	Foreign bool
	// Restarted is true if the server's binary log shows a restart after them, and WrittenSinceStart if it shows
	// writes after a start.
	Restarted, WrittenSinceStart bool
	// ShutDown is true if the run of the server that logged the first of them has ended with a clean shutdown.
	ShutDown bool
	// Waiting is true if all of them are seen to wait for an acknowledgement.
	Waiting bool

	// DeposedAt is the time of the failover that replaced the server. Outdated is true if the reason was a restart in
	// which it had lost transactions, and Lossless if its successor has every commit that it had confirmed.
	DeposedAt          time.Duration
	Outdated, Lossless bool
	// Released is true if a flashback has ended their waits and confirmed none. Confirmed is true if the server was
	// seen in a state in which it could confirm them, which a restart would hide.
	Released, Confirmed bool
	// KilledAt is when a monitor ran restart_command after it had found all of them waiting; zero for never.
	KilledAt time.Duration
	// SemiSync are the settings of the present primary and the recorded ones. A restart resets the server's own.
	SemiSync []topology.SemiSync
}

// MayDiscard says whether a monitor may discard the surplus of a former primary without an operator.
func MayDiscard(s *topology.Server, x Surplus, how Disposal) Verdict {
	if how == ByFlashback && x.Transactions == 0 {
		return nil
	}
	if why := x.modified(s); why != "" {
		return Verdict{{Code: CodeModified, Server: s.Name, Text: why, Overridable: true}}
	}
	if x.Transactions == 0 || how != ByFlashback && x.asynchronous(s) || x.unconfirmed(s, how) {
		return nil
	}
	return Verdict{{Code: CodeConfirmed, Server: s.Name, Overridable: true,
		Text: "it has committed transactions that the primary lacks, and clients may have been told so"}}
}

// modified says why the surplus is an operator's decision: the server did not write it as the primary.
func (x Surplus) modified(s *topology.Server) string {
	switch {
	case x.Foreign:
		return "it has transactions from another server that the primary lacks"
	case x.WrittenSinceStart && !BootOf(s).RanAt(x.DeposedAt):
		return "it was written to after the failover and its restart"
	case x.WrittenSinceStart && x.Outdated:
		return "it was written to after it lost transactions in a restart, and writes that reused their GTIDs are not saved"
	}
	return ""
}

// asynchronous reports whether the cluster never promised to keep a confirmed commit. An operator who configures
// an automatic restart or rebuild for such a cluster accepts the loss.
func (x Surplus) asynchronous(s *topology.Server) bool {
	return !x.Lossless && !MeantLossless(s.SemiSync) && !slices.ContainsFunc(x.SemiSync, MeantLossless)
}

// unconfirmed reports whether no client can have been told of a transaction of the surplus. Nothing on a restarted
// server tells the commits that its recovery completed from those that a client saw succeed.
func (x Surplus) unconfirmed(s *topology.Server, how Disposal) bool {
	killed := x.KilledAt != 0 && x.KilledAt >= x.DeposedAt && BootOf(s).StartedBy() > x.KilledAt
	switch {
	case x.Waiting || x.Released:
		return true
	case how == ByRestart || x.WrittenSinceStart || x.Confirmed:
		return false
	case x.ShutDown: // that ends the waits, even if restart_command has done it
		return false
	}
	// The crash recovery of MySQL commits what waited, and no KILL could confirm it before.
	return killed || x.Restarted && x.Lossless && s.Flavor == topology.MySQL
}
