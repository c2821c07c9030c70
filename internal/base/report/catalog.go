package report

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/human"
)

// Entry is the row of the catalog for one code. A fault, a blocker and a refusal with the same code share it.
type Entry struct {
	Code    string
	Verdict Bearing
	Effect  Effect
	Traits  Trait
	// Causes are the faults of the same server from which this fault follows. A diagnosis shows only the cause.
	Causes []string
	// Precedes are the faults of the same server whose remedies come after this fault's. Fold shows them in one paragraph.
	Precedes []string
	// Explains are the blockers that this fault causes on a replica, and whose remedies add nothing. Fold shows only their codes.
	Explains []string
	// Means says what a fault means for its server, where the fault's text does not.
	Means string
	// Command is the subcommand of lockstepctl that can be the whole remedy, and Purpose introduces it in a diagnosis.
	Command, Purpose string
	// Offers are the operations that can complete the remedy, the best first.
	Offers []Offer
	// Doc is the Markdown for docs/reference/codes.md.
	Doc string
}

// Group is one table of docs/reference/codes.md.
type Group struct {
	Title   string
	Entries []Entry
}

// Bearing is what a code means for the verdict on a failover. Every row must state it.
type Bearing uint8

const (
	// Harmless leaves the verdict as it is.
	Harmless Bearing = iota + 1
	// MayBlock leaves the decision to the forecast, which plans a failover from the facts behind the code.
	// The code itself withdraws nothing, so a fault needs a case for TestVerdictHasACaseForEachFault.
	MayBlock
	// MayBeUnverifiable is like MayBlock, but the blocker only makes the verdict unknown.
	MayBeUnverifiable
	// Unverifiable makes the verdict unknown.
	Unverifiable
	// Blocks makes the cluster not ready.
	Blocks
	// BlocksOnReplica does so on any running server but the primary: a step of a failover can fail there, or clients cannot follow.
	BlocksOnReplica
	// LosesCommits lets a failover succeed, but without commits that clients have seen confirmed.
	LosesCommits
	// Gate stops only an automatic failover. It says nothing about the servers, and its remedy names none.
	Gate
)

// Effect is what a fault does to the service of its server. The zero value is none.
type Effect uint8

const (
	// StopsWrites is an outage if the server is the primary.
	StopsWrites Effect = iota + 1
	// BarsClients admits no new client. Clients that are connected already may still write.
	BarsClients
	// KeepsOut keeps the server from being a usable replica.
	KeepsOut
)

// Trait is a set of further properties of a code.
type Trait uint32

const (
	// FollowsOutage is a fault that says nothing new during an outage.
	FollowsOutage Trait = 1 << iota
	// NeedsRebuild is a fault of the server's data, which starting its replication does not repair.
	NeedsRebuild
	// NeverPlanned is a fault that work on a server does not excuse: that work has failed, or the server endangers the cluster.
	NeverPlanned
	// MayPass is a fault that often ends by itself, so its alarm waits.
	MayPass
	// Notice is a fault that is no trouble of the servers, or none yet. Until it is also a blocker, it comes last and holds up no script.
	Notice
	// OfMonitors is a fault of the monitors, and not of the servers. It hides no other diagnosis, and delays no other alarm or all-clear.
	OfMonitors

	// FollowsLostReplica is a blocker that any unusable replica explains.
	FollowsLostReplica
	// Local is a blocker that every monitor derives for itself in each tick, so the report leaves it out.
	// The blockers from the state table are reported, because a secondary reads that table less often.
	Local
	// Routine is a blocker that is normal during maintenance, after a failover, or while the monitors are upgraded.
	Routine

	// Forcible is a refusal that force can override.
	Forcible
	// ForceLoses is a refusal whose override gives up transactions that another replica has or had.
	ForceLoses
	// ForceMayLose is a refusal whose override may give up transactions.
	ForceMayLose
	// SeedOverrides is a refusal of a rebuild that the request to seed a new server overrides.
	SeedOverrides
	// Inconclusive is a refusal that an operator who types the command does not meet, or that leaves nothing to do.
	Inconclusive
	// Unread is a refusal that only says that something could not be read.
	Unread
	// Retryable is a refusal of a switchover that ends by itself, or with the choice of another replica.
	Retryable
	// Lasting is a refusal of a switchover that concerns the primary or the configuration, so no restart of a replica removes it.
	Lasting
	// Temporary is a refusal of a rejoin or a copy that ends with work that is under way.
	Temporary
	// Unanswered is a refusal that one missed probe can cause.
	Unanswered
)

var catalog = indexEntries(slices.Concat(Faults, Blockers, Refusals))

func indexEntries(groups []Group) map[string]*Entry {
	index := map[string]*Entry{}
	for _, g := range groups {
		for i := range g.Entries {
			index[g.Entries[i].Code] = &g.Entries[i]
		}
	}
	return index
}

// foreign stands for the codes of later releases. The monitor that reports such a fault also reports its blocker.
var foreign = Entry{Verdict: MayBlock}

// Lookup returns the row of a code, which the caller must not change.
func Lookup(code string) *Entry {
	if e := catalog[code]; e != nil {
		return e
	}
	return &foreign
}

// Is reports whether a code has any of the traits.
func Is(code string, traits Trait) bool { return Lookup(code).Traits&traits != 0 }

// IsGate reports whether a blocker stops only an automatic failover.
func IsGate(code string) bool { return Lookup(code).Verdict == Gate }

// IsUnverifiable reports whether a blocker alone makes the verdict unknown rather than not ready.
func IsUnverifiable(code string) bool {
	bearing := Lookup(code).Verdict
	return bearing == Unverifiable || bearing == MayBeUnverifiable
}

// IsCommand reports whether a remedy is nothing but the row's command.
func (e *Entry) IsCommand(remedy, server string) bool {
	return e.Command != "" && (remedy == CommandLine(e.Command, "") || remedy == CommandLine(e.Command, server))
}

// CommandLine is a subcommand of lockstepctl as an operator types it. server is "" if the subcommand needs none.
func CommandLine(subcommand, server string) string {
	if server == "" {
		return "lockstepctl " + subcommand
	}
	return "lockstepctl " + subcommand + " " + human.ShellWord(server)
}
