package statetable

import (
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Names of the rows that the monitors share with lockstepctl recover. A prefix is followed by the name of a server.
const (
	PrimaryName    = "primary"
	HandoffName    = "handoff"
	RelocatedName  = "relocated"
	WritersName    = "writers"
	PauseName      = "pause"
	MoveName       = "switchover"
	IntentName     = "events"
	StopsName      = "stopped"
	OverdueName    = "overdue"
	EpochName      = "epoch"
	ServiceName    = "service"
	SuspectsName   = "suspects"
	UnloggedName   = "unlogged"
	DetachedName   = "detached"
	OverridePrefix = "server "
	RebuildPrefix  = "rebuild "
	DeposedPrefix  = "deposed "
)

// CountsOperations reports whether a row changes whenever a monitor of any release begins to move the primary or to
// replace the data of a server. The row ServiceName holds the sum of the versions of these rows.
func CountsOperations(name string) bool {
	return name == PrimaryName || name == MoveName || name == IntentName || strings.HasPrefix(name, RebuildPrefix)
}

// Primary is the row PrimaryName: the primary, and the servers that it has replaced or overruled.
type Primary struct {
	Server    string   `json:"server"`
	Former    []string `json:"former,omitempty"`
	Overruled []string `json:"overruled,omitempty"`
	// TLS is stored because a failover between two servers leaves no channel that shows it.
	TLS          bool         `json:"tls,omitempty"`
	Verification Verification `json:"verification,omitzero"`
	// Checks is attach.Checks, and is stored for the same reason. It is empty once the options are withdrawn, and nil if none are known.
	Checks map[string]ChannelChecks `json:"checks,omitzero"`
}

// ChannelChecks are the options that the channel of a server has, or should have.
type ChannelChecks struct {
	topology.ApplierChecks
	State ChecksState `json:"state,omitempty"`
}

// ChecksState says where ChannelChecks come from.
type ChecksState string

// The values of ChecksState.
const (
	// ChecksSeen are those of the server's channel.
	ChecksSeen ChecksState = ""
	// ChecksRemoved are those of a channel that no longer exists.
	ChecksRemoved ChecksState = "removed"
	// ChecksInherited are empty: the server has not been seen with a channel.
	ChecksInherited ChecksState = "inherited"
	// ChecksOmitted have an account that the server's new channel should have got, and lacks.
	ChecksOmitted ChecksState = "omitted"
)

// Verification is whether encrypted channels verify their source. With the zero value, a new channel has its server's default.
type Verification struct {
	// Skipped is true if an encrypted channel verifies nothing.
	Skipped bool `json:"skipped,omitempty"`
	// Kept are the servers whose last channel did verify.
	Kept []string `json:"kept,omitempty"`
}

// Events is the part of the row IntentName that every release reads.
type Events struct {
	// Pending is the server whose scheduled events are yet to be enabled.
	Pending string `json:"pending,omitempty"`
}

// Pause is the row PauseName.
type Pause struct {
	Paused bool `json:"paused"`
	Terms
}

// Override is a row with OverridePrefix: the settings of a server that an operator has changed at run time.
type Override struct {
	Maintenance *bool  `json:"maintenance,omitempty"`
	Drain       *bool  `json:"drain,omitempty"`
	Promotion   string `json:"promotion,omitempty"`
	// Terms are those of the maintenance.
	Terms Terms `json:"maintenance_terms,omitzero"`
	// ForWitness marks a Maintenance that is no operator's. Releases up to 0.11.0 store one for each witness of the stored list.
	ForWitness bool `json:"for_witness,omitempty"`
	// DrainExpected is true if Drain is meant to last, like a drain in the configuration. Earlier releases see an ordinary drain.
	DrainExpected bool `json:"drain_expected,omitempty"`
}

// OperatorsMaintenance reports whether an operator has put the server into maintenance.
func (o Override) OperatorsMaintenance() bool {
	return o.Maintenance != nil && *o.Maintenance && !o.ForWitness
}

// OperatorsTerms are the terms that an operator has given.
func (o Override) OperatorsTerms() Terms {
	if o.ForWitness {
		return Terms{}
	}
	return o.Terms
}

// Apply changes the configured settings, apart from those that make a witness.
func (o Override) Apply(s *topology.Settings) {
	if o.Maintenance != nil && !s.Witness {
		s.Maintenance = *o.Maintenance
	}
	if o.Drain != nil {
		s.Drain = *o.Drain
	}
	if o.Promotion != "" && !s.Witness {
		s.Promotion = topology.Promotion(o.Promotion)
	}
}

// Writers is the row WritersName. It maps the server_uuid of each MySQL server that has been the primary to its server_id.
type Writers map[string]uint64

// FormerUUIDs returns the other UUIDs under which a server's server_id has written as the primary.
func (w Writers) FormerUUIDs(sv *topology.Server) (out []gtid.UUID) {
	if len(w) == 0 {
		return nil
	}
	for _, text := range slices.Sorted(maps.Keys(w)) {
		if uuid, err := gtid.ParseUUID(text); err == nil && uuid != sv.UUID && w[text] == sv.ServerID {
			out = append(out, uuid)
		}
	}
	return out
}
