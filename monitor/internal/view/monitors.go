package view

import "github.com/lockstep-ha/lockstep/election"

// MonitorView is the state of this monitor.
type MonitorView struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	// Primary is true when this instance is the primary monitor: it has the
	// majority, settled or not.
	Primary bool          `json:"primary"`
	Role    election.Role `json:"role"`
	Reason  string        `json:"reason"`
	// PrimaryLockHeld is true when this instance holds the primary lock.
	PrimaryLockHeld bool           `json:"primary_lock_held"`
	Passive         bool           `json:"passive"`
	Majority        election.Tally `json:"majority"`
	// LeaseLeftMS is how long the majority may be believed from now.
	LeaseLeftMS int64 `json:"lease_left_ms"`
	// SettlesInMS is how long a settling monitor still waits.
	SettlesInMS int64      `json:"settles_in_ms"`
	Timing      TimingView `json:"timing"`
}

// TimingView is the derived timing in milliseconds.
type TimingView struct {
	IntervalMS      int64 `json:"interval_ms"`
	TimeoutMS       int64 `json:"timeout_ms"`
	WaitTimeoutMS   int64 `json:"wait_timeout_ms"`
	NoticeMS        int64 `json:"notice_ms"`
	LeaseMS         int64 `json:"lease_ms"`
	SettleMS        int64 `json:"settle_ms"`
	Failcount       int   `json:"failcount"`
	SafeFailcount   int   `json:"safe_failcount"`
	FailoverAfterMS int64 `json:"failover_after_ms"`
	FailoverWorstMS int64 `json:"failover_worst_ms"`
	// SilentAfterMS is how long after the last byte that was sent to it a primary may be
	// replaced that does not answer, on MariaDB; on MySQL it is WaitTimeoutMS + NoticeMS.
	SilentAfterMS int64 `json:"silent_after_ms"`
}

// HolderAbility says whether the monitor that holds the majority has auto_failover on.
type HolderAbility string

// Values of View.Holder.
const (
	HolderNone           HolderAbility = "none" // no monitor is seen to hold a majority
	HolderCanFailOver    HolderAbility = "can_fail_over"
	HolderCannotFailOver HolderAbility = "cannot_fail_over"
	HolderUnknown        HolderAbility = "unknown" // an older Lockstep, a MaxScale or an untrusted account
)

// PeerView is one live monitor of the cluster.
type PeerView struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	// Host is where the servers see it connect from; "" for this monitor.
	Host string `json:"host"`
	// Kind has the values of OwnerView.Kind.
	Kind string `json:"kind"`
	Self bool   `json:"self"`
	// Primary is true for the monitor that holds the majority.
	Primary bool `json:"primary"`
	// Announced is false for a holder that does not announce itself. Only its Host and Kind are known.
	Announced    bool `json:"announced"`
	Passive      bool `json:"passive"`
	AutoFailover bool `json:"auto_failover"`
	AutoRejoin   bool `json:"auto_rejoin"`
	// Operates is true if it has a replication account, so that it can move the primary on command.
	Operates bool `json:"operates"`
}
