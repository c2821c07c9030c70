package view

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/topology"
)

// ServerView is one server.
type ServerView struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	// State are the labels.
	State []string `json:"state"`
	// Expected are the labels of State that need no attention: Lagging while the lag is within DelayMS plus the lag limit,
	// and Drained if the configuration or lockstepctl server add --drain drains the replica.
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
	// Connections counts the clients of all daemons' ports.
	Connections int `json:"connections"`
	// Deprecated: Uncounted is always empty, because every daemon announces its connections.
	Uncounted []string `json:"uncounted,omitempty"`
	// NotFollowing are the daemons that do not apply the same drain and maintenance settings yet.
	NotFollowing []string `json:"not_following,omitempty"`
	// ProbeAgeMS is how old the last answer is; -1 for never answered.
	ProbeAgeMS int64 `json:"probe_age_ms"`
	// UptimeMS is how long ago the server started. It is nil unless the server answers.
	UptimeMS *int64 `json:"uptime_ms,omitempty"`
	// Checked is true once the background checks have answered for the server's present run. Only the primary monitor sets it.
	Checked bool `json:"checked,omitempty"`
	// LastResort is true if the server gets readers despite its lag or its stopped IO thread, because no other server can.
	LastResort bool `json:"last_resort,omitempty"`
	// Avoided is true if the label Drained is no setting, but only keeps new readers off rows that errant transactions have changed.
	// That ends by itself when no other replica can serve. The label is there for the clients that do not know this field.
	Avoided bool `json:"avoided,omitempty"`
	// Unfit says why the server's data must not be read, however healthy the server looks.
	Unfit string `json:"unfit,omitempty"`

	facts ServerFacts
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

// StateWithoutExpected returns the labels by which to judge the server's health. Routing follows all labels of State.
func (s ServerView) StateWithoutExpected() []string {
	if len(s.Expected) == 0 {
		return s.State
	}
	return slices.DeleteFunc(slices.Clone(s.State), func(label string) bool { return slices.Contains(s.Expected, label) })
}

// StateWithoutAvoided returns the labels for a reader that takes Drained for a setting. Those that choose servers for new readers
// follow all labels of State.
func (s ServerView) StateWithoutAvoided() []string {
	if !s.Avoided {
		return s.State
	}
	return slices.DeleteFunc(slices.Clone(s.State), func(label string) bool { return label == topology.LabelDrained })
}

// Drained reports whether the server is drained or in maintenance at all daemons, and their ports have no connection to it.
func (s ServerView) Drained() bool {
	marked := replica.FromLabels(s.StateWithoutAvoided()).Has(replica.Drained | replica.Maintenance)
	return marked && len(s.NotFollowing) == 0 && s.Connections == 0
}

func (s ServerView) needsAttention(primary bool) bool {
	var tolerated replica.Problems
	if primary || s.Promotion == string(topology.MustNot) {
		tolerated = replica.NotReplicating
	}
	if !slices.Contains(s.State, topology.LabelMaintenance) {
		tolerated |= replica.Maintenance // that of a witness
	}
	return s.Evidence != topology.Answered.String() || s.interrupted() || !s.troubles().HealthyExcept(tolerated)
}

func (s ServerView) troubles() replica.Problems { return replica.FromLabels(s.StateWithoutExpected()) }

func (s ServerView) interrupted() bool {
	return slices.ContainsFunc(s.Replication, func(r ReplicationView) bool { return r.IO != "Yes" || r.SQL != "Yes" })
}

func (s ServerView) silent() bool {
	return s.Evidence != topology.Answered.String() && s.Evidence != topology.NotAsked.String()
}

// outOfReach reports whether the network fails between this monitor and a server that another monitor reaches.
func (s ServerView) outOfReach() bool {
	return s.facts.ReachedBy != "" && slices.Contains(s.State, topology.LabelDown)
}

// unresolved reports whether the monitor has no address for a server, and so cannot tell whether the server runs.
func (s ServerView) unresolved() bool { return s.Evidence == topology.NameResolution.String() }

// detached reports a server that answers and should replicate, but does not.
func (s ServerView) detached() bool {
	idle := !slices.Contains(s.State, topology.LabelReplica) && s.Promotion != string(topology.MustNot)
	return s.Evidence == topology.Answered.String() && (idle || s.interrupted())
}
