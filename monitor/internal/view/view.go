package view

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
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
	ValidForMS int64 `json:"valid_for_ms"`
	// ReadLeaseMS is for how long from now no other server confirms a write. After that, the write port and the router hold
	// their requests. It is nil if it is ValidForMS.
	ReadLeaseMS *int64 `json:"read_lease_ms,omitempty"`
	// HeldMS is for how long ReadLeaseMS has been zero. After a lease, that is an outage.
	HeldMS  int64        `json:"held_ms,omitempty"`
	Monitor MonitorView  `json:"monitor"`
	Servers []ServerView `json:"servers"`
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

	facts   Facts
	daemons DaemonFacts
	gap     plannedGap
	latest  latestPrimary
	// now is the instant from which the view's durations count.
	now time.Duration
	// reported is Facts.Received once WithReport has merged it.
	reported *report.Report
}

// Asking reports whether a server has yet to answer what it is asked now and then, beside
// every tick: about its disks, its settings, the account for replicas. Faults that come of
// that may be missing.
func (v View) Asking() bool { return v.facts.Asking }

// Endpoint is a server as others reach it.
type Endpoint struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// FaultView is a fault and the server it is about ("" for the cluster).
type FaultView struct {
	Code   string `json:"code"`
	Server string `json:"server"`
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`
}

// StandbyView describes a cluster that only replicates from elsewhere. It has no primary, and no monitor makes a server writable.
type StandbyView struct {
	// Server replicates from the address Source, which is outside the cluster. The other servers replicate from Server.
	Server string `json:"server"`
	Source string `json:"source"`
}

// PortView is a write or read port of this daemon.
type PortView struct {
	Port    string `json:"port"`
	Address string `json:"address"`
	// Connections includes those that are Waiting for a server.
	Connections int `json:"connections"`
	Waiting     int `json:"waiting"`
}
