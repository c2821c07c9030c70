package monitor

import (
	"cmp"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// View is what is true of a cluster now, until when it may be believed, and why.
// Each view that a Monitor hands out belongs to its caller, who may change it. Its JSON form
// is what the HTTP API serves, after WithReport.
type View struct {
	Cluster string `json:"cluster"`
	// ClusterID is Config.ClusterID, which may be empty.
	ClusterID string `json:"cluster_id,omitempty"`
	// Primary is the server to write to, nil for none. It is nil too once the view
	// has expired.
	Primary *Endpoint `json:"primary"`
	// Reason says why this is the primary, or why there is none.
	Reason string `json:"reason"`
	// ValidForMS is for how long from now the primary may be believed.
	ValidForMS int64        `json:"valid_for_ms"`
	Monitor    MonitorView  `json:"monitor"`
	Servers    []ServerView `json:"servers"`
	// Monitors are the live monitors of the cluster, this one first. Other passive monitors are not listed,
	// and an older Lockstep or a MaxScale only while it holds the majority.
	Monitors []PeerView `json:"monitors"`
	// Holder says whether the monitor that holds the majority would fail over.
	Holder HolderAbility `json:"holder"`
	// Report is nil unless this is the result of WithReport in a secondary.
	Report *ReportView `json:"report,omitempty"`
	// Standby is nil unless the cluster only replicates from elsewhere. Primary is nil then, and that is no outage.
	Standby *StandbyView `json:"standby,omitempty"`
	// Health is the level that lockstepctl status and the status page show.
	Health Health `json:"health"`
	// Outage is nil unless Health is critical.
	Outage *OutageView `json:"outage,omitempty"`
	// Diagnoses explain the root causes of what is wrong, and leave out their consequences. In an outage the first is its cause.
	Diagnoses []Diagnosis `json:"diagnoses,omitempty"`
	// Alarm is for package events, which delivers it as the events alarm and all_clear. Programs follow those events.
	Alarm report.Message `json:"-"`
	// Readiness says what would happen if the primary died now.
	Readiness readiness.Verdict `json:"readiness"`
	// Faults are what a person can mend, by server.
	Faults []FaultView `json:"faults"`
	// Notes are facts worth knowing that nobody has to mend.
	Notes []string `json:"notes"`
	// Operations says what this monitor does and would do about the primary.
	Operations OperationsView `json:"operations"`
	// Drain is nil unless a switchover is announced.
	Drain *DrainView `json:"drain,omitempty"`
	// Backlog says whether writes are slowed to bound the catch-up of a failover.
	Backlog BacklogView `json:"backlog,omitzero"`
	// Ports are those of this daemon.
	Ports []PortView `json:"ports"`
	// Tick counts the ticks since the start; TakenAt is the wall clock at its end,
	// TickMS how long it took.
	Tick    uint64    `json:"tick"`
	TakenAt time.Time `json:"taken_at"`
	TickMS  float64   `json:"tick_ms"`

	// deadline is the instant until which the primary may be believed, lease the
	// one of the monitor's role.
	deadline, lease time.Duration
	asking          bool
	outage          outageFacts
	gap             plannedGap
	supply          acks.Supply
	// lacksRebuildMethod is set if a rebuild needs an administrator's login.
	lacksRebuildMethod bool
	// refusal is the code of the blocker for which Operations.Next is empty.
	refusal string
	// received has no effect until WithReport merges it and sets reported.
	received received
	reported *report.Report
	// leader is what the forecast has assumed about the primary monitor.
	leader operation.Leader
}

// Asking reports whether a server has yet to answer what it is asked now and then, beside
// every tick: about its disks, its settings, the account for replicas. Faults that come of
// that may be missing.
func (v View) Asking() bool { return v.asking }

// Endpoint is a server as others reach it.
type Endpoint struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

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
	settledAt   time.Duration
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

// ServerView is one server.
type ServerView struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	// State are the labels.
	State []string `json:"state"`
	// Expected are the labels of State that need no attention: Lagging while the lag is within DelayMS plus the lag limit,
	// and Drained if the configuration drains the replica.
	Expected []string `json:"expected,omitempty"`
	// DelayMS is the sum of the replication delays between the primary and the server.
	DelayMS int64 `json:"delay_ms,omitempty"`
	// Evidence is the class of the last probe's outcome, Detail its error text.
	Evidence string `json:"evidence"`
	Detail   string `json:"detail,omitempty"`
	// LockHeld is true when this instance holds the server lock, false when it
	// does not, null when that is not known.
	LockHeld *bool `json:"lock_held"`
	// LockOwner is who holds the server lock, null for nobody or unknown.
	LockOwner        *OwnerView `json:"lock_owner"`
	PrimaryLockHeld  *bool      `json:"primary_lock_held"`
	PrimaryLockOwner *OwnerView `json:"primary_lock_owner"`

	Flavor     string `json:"flavor"`
	Version    string `json:"version"`
	ServerID   uint64 `json:"server_id"`
	ReadOnly   *bool  `json:"read_only"`
	CurrentPos string `json:"gtid_current_pos"`
	BinlogPos  string `json:"gtid_binlog_pos"`
	LagMS      *int64 `json:"lag_ms"`
	LagSource  string `json:"lag_source,omitempty"`
	// LagAtLeast is true where the lag may be longer than LagMS by any time.
	LagAtLeast  bool              `json:"lag_at_least,omitempty"`
	Votes       int               `json:"votes"`
	Promotion   string            `json:"promotion"`
	Site        string            `json:"site,omitempty"`
	Replication []ReplicationView `json:"replication"`
	// Maintenance is nil unless the server is in a maintenance that has a reason or a time limit.
	Maintenance *TermsView `json:"maintenance,omitempty"`
	// Restarting is true from the announcement of a restart until the server has run for two minutes, and for at most ten.
	Restarting bool `json:"restarting,omitempty"`
	// Source is the member that the server replicates from, "" for none.
	Source string `json:"source"`
	// SemiSync is nil if the server does not respond or its settings are unknown.
	SemiSync *SemiSyncView `json:"semi_sync,omitempty"`
	// Connections counts the clients of all daemons' ports, except those of the older versions in Uncounted.
	Connections int      `json:"connections"`
	Uncounted   []string `json:"uncounted,omitempty"`
	// NotFollowing are the daemons that do not apply the same drain and maintenance settings yet.
	NotFollowing []string `json:"not_following,omitempty"`
	// ProbeAgeMS is how old the last answer is; -1 for never answered.
	ProbeAgeMS int64 `json:"probe_age_ms"`
	// UptimeMS is how long ago the server started. It is nil unless the server answers.
	UptimeMS *int64 `json:"uptime_ms,omitempty"`
	// LastResort is true if the server gets readers despite its lag or its stopped IO thread, because no other server can.
	LastResort bool `json:"last_resort,omitempty"`
	// barred is what the server list has against the server, such as that it is joining.
	barred topology.Fault
	// insteadOfRejoin is the remedy for a server that does not replicate, if its rejoin would be refused.
	insteadOfRejoin string
	// falseWitness is true for a server that is configured as a witness and has data.
	falseWitness bool
	// stalled is true if the SQL thread has been in one transaction for topology.LongStatement.
	stalled bool
	// filter is the replication filter for which it is drained.
	filter string
	// Unfit says why the server's data must not be read, however healthy the server looks.
	Unfit     string `json:"unfit,omitempty"`
	startedAt time.Duration
	seenAt    time.Duration
	everSeen  bool
}

// SemiSyncView says which sides of semi-synchronous replication are enabled on a server.
type SemiSyncView struct {
	Primary bool `json:"primary"`
	Replica bool `json:"replica"`
	// Acknowledgements is how many replicas each commit waits for; zero with the primary side off.
	Acknowledgements int `json:"acknowledgements,omitempty"`
	// Lossless is true if the server confirms no commit without those acknowledgements, however long they take.
	Lossless bool `json:"lossless,omitempty"`
	// Acknowledges is true while the server is connected to its source as a semi-sync replica.
	Acknowledges bool `json:"acknowledges,omitempty"`
}

// OwnerView is the holder of a lock.
type OwnerView struct {
	ConnectionID uint64 `json:"connection_id"`
	User         string `json:"user"`
	Host         string `json:"host"`
	Self         bool   `json:"self"`
	Trusted      bool   `json:"trusted"`
	// Kind is "this monitor", "lockstep", "lockstep, other configuration" or
	// "other program"; "" where not known.
	Kind string `json:"kind"`
	// Monitor is the name of another monitor that holds the lock, if it announces one.
	Monitor string `json:"monitor,omitempty"`
}

// ReplicationView is one replication connection.
type ReplicationView struct {
	Name          string `json:"connection_name"`
	Source        string `json:"source"`
	SourceID      uint64 `json:"source_server_id"`
	IO            string `json:"io_running"`
	SQL           string `json:"sql_running"`
	Received      string `json:"gtid_io_pos"`
	SecondsBehind *int64 `json:"seconds_behind"`
	DelaySeconds  int64  `json:"delay_seconds,omitempty"`
	IOError       string `json:"io_error,omitempty"`
	SQLError      string `json:"sql_error,omitempty"`
}

// OperationsView says what a monitor does, and would do, on its own.
type OperationsView struct {
	// Running is the operation that moves the primary, nil for none.
	Running *RunningView `json:"running"`
	// Joining are the servers that are being joined to the primary.
	Joining []string `json:"joining"`
	// Rebuilding are the rebuilds of servers that have not ended.
	Rebuilding []RebuildView `json:"rebuilding"`
	// AutoFailover and AutoRejoin are the settings.
	AutoFailover bool `json:"auto_failover"`
	AutoRejoin   bool `json:"auto_rejoin"`
	// Paused is why automatic operations are off by a person's word, "" if not.
	Paused string `json:"paused,omitempty"`
	// Pause is nil unless that pause has a reason or a time limit.
	Pause *TermsView `json:"pause,omitempty"`
	// Blocked is why automatic failover is blocked by the last one, "" if not.
	Blocked string `json:"blocked,omitempty"`
	// Failed is true where the primary does not take writes; Pending says what is
	// waited for, or why nothing is done.
	Failed  bool   `json:"primary_failed"`
	Pending string `json:"pending,omitempty"`
	// Next is the server that would become the primary, "" for none, and Why the
	// reason; Rejected are the reasons against the others, by server.
	Next     string            `json:"next"`
	Why      string            `json:"why"`
	Rejected map[string]string `json:"rejected"`
}

// RunningView is an operation under way.
type RunningView struct {
	ID   string         `json:"id"`
	Kind operation.Kind `json:"kind"`
	From string         `json:"from,omitempty"`
	To   string         `json:"to"`
	// Step is the step under way.
	Step string `json:"step"`
	// Detail says what holds it up, as far as that is known.
	Detail string `json:"detail,omitempty"`
	// Remedy is what an operator must do so that the operation can go on; "" for nothing.
	Remedy string `json:"remedy,omitempty"`

	// commitsWait is set from a failover's promotion until the new primary can commit.
	commitsWait bool
}

// RebuildView is a rebuild that has not ended.
type RebuildView struct {
	Server string           `json:"server"`
	Donor  string           `json:"donor"`
	Method operation.Method `json:"method"`
	// Phase is what is noted on the servers: copying, replacing or copied; "" once the
	// server has whole data and only has to replicate.
	Phase     string `json:"phase"`
	Operation string `json:"operation"`
	// Running is true where this monitor is at it, or the primary monitor reports so; what follows is known only then.
	Running   bool   `json:"running"`
	Step      string `json:"step,omitempty"`
	ElapsedMS int64  `json:"elapsed_ms"`
	// Doing is what the method is doing, Percent how much of that is done, nil where it
	// does not say; Text is the last line that it wrote.
	Doing   string   `json:"doing,omitempty"`
	Percent *float64 `json:"percent"`
	Text    string   `json:"text,omitempty"`
}

// FaultView is a fault and the server it is about ("" for the cluster).
type FaultView struct {
	Code   string `json:"code"`
	Server string `json:"server"`
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`
}

const reasonExpired = "the view has expired: the monitor has not probed the servers for too long"

// at returns a copy of the view as it is to be believed at an instant.
func (v View) at(now time.Duration) View {
	v = v.clone()
	v.ValidForMS = max(v.deadline-now, 0).Milliseconds()
	v.Monitor.LeaseLeftMS = max(v.lease-now, 0).Milliseconds()
	v.Monitor.SettlesInMS = 0
	if v.Monitor.Role == election.Settling {
		v.Monitor.SettlesInMS = max(v.Monitor.settledAt-now, 0).Milliseconds()
	}
	if v.Standby != nil {
		v.ValidForMS = 0
	}
	if (v.Primary != nil || v.Standby != nil) && now >= v.deadline {
		v.Primary, v.Standby = nil, nil
		v.Reason = reasonExpired
		v.Readiness = readiness.Blocked(notChecked(v.Reason))
	}
	v.gap.open = v.gap.open && now < v.gap.closesAt
	if v.Primary == nil {
		v.Backlog = BacklogView{LimitMS: v.Backlog.LimitMS}
	}
	if v.Monitor.Primary && v.Monitor.Majority.Mode != election.None && now >= v.lease {
		v.dropMajority("the lease on the locks has expired: the monitor has not probed the servers for too long")
	}
	for i := range v.Servers {
		s := &v.Servers[i]
		s.ProbeAgeMS = -1
		if s.everSeen {
			s.ProbeAgeMS = max(now-s.seenAt, 0).Milliseconds()
		}
		if s.Evidence == topology.Answered.String() {
			s.UptimeMS = new(max(now-s.startedAt, 0).Milliseconds())
		}
	}
	v.markLastResort()
	if v.received.report != nil && now >= v.received.until {
		v.received = received{err: report.ErrUnread}
	}
	v.conclude()
	return v
}

// conclude derives the health, the diagnoses and the outage from the rest of the view.
func (v *View) conclude() {
	v.weighLosses()
	v.Health, v.Outage = HealthOf(*v), nil
	if v.Diagnoses = DiagnosesOf(*v); v.Health == HealthCritical {
		v.Outage = v.outageView(v.Diagnoses[0])
	}
	if (v.Outage != nil || v.switchingOver()) && v.Readiness.Ready {
		remedy := "wait"
		if v.Outage != nil {
			remedy = cmp.Or(v.Outage.Remedy, remedy)
		}
		v.Readiness = v.Readiness.With(readiness.Blocker{Code: readiness.CodeOutage, Text: "no server is published that accepts writes",
			Remedy: remedy})
	}
}
