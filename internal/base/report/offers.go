package report

import "fmt"

// Offer is an operation that completes the manual steps of a remedy, if the planner accepts it.
type Offer struct {
	// Operation is an operation.Kind, which is also its subcommand.
	Operation string
	Force     bool
	// The offer applies if all cases in If hold, and none in Unless.
	If, Unless Case
	// Text is the whole remedy, in which %[1]s stands for the manual steps and %[2]s for the command.
	Text string
	// Optional is set if the manual steps suffice, so that a refusal is not worth mentioning.
	Optional bool
	// Alternative is offered even after an earlier offer was accepted.
	Alternative bool
}

// Case is a set of circumstances of a problem.
type Case uint32

// These cases follow from the probes, the view or the request.
const (
	// OnPrimary is a problem of the primary.
	OnPrimary Case = 1 << iota
	// Commandable holds if there is a primary monitor that can run operations.
	Commandable
	// FailoverRefused is an obstacle to a failover that is needed now, rather than forecast.
	FailoverRefused
	// Recent is a fault that keeps new clients out, and is still so recent that it can be a slow login or a burst of connections.
	Recent
	// Relocation is the answer to a request to move a replica, which can stay where it is.
	Relocation
	// Delayed is a delayed replica. A rebuild would destroy the earlier state that it exists to keep.
	Delayed
	// Standalone is a server without a replication channel.
	Standalone
	// Deposed is a former primary that a failover has replaced.
	Deposed
	// Suspect is a server whose GTIDs do not show how its data differs.
	Suspect
	// DataFault is a server that has a fault with the trait NeedsRebuild.
	DataFault
	// ExtraRows is a server that may have rows which are in no binary log, and which the primary lacks.
	ExtraRows
	// FilteredRows is a server that may have the only copy of filtered rows: see evidence.Scene.FilteredRows.
	FilteredRows
	// MerelyStopped is a replica of the primary that was stopped without an error, and has applied its relay log.
	MerelyStopped
	// DamagedRelayLog is a replica of the primary that cannot read its relay log.
	DamagedRelayLog
	// OutdatedChannel is a replica that cannot connect with the address, login or TLS options of its channel, or open its relay log.
	OutdatedChannel
	// OwnAddress is a server that is set to replicate from itself.
	OwnAddress

	// Only the check that finds a fault knows the remaining cases.

	// StuckCommits is a deposed primary with waiting commits that no monitor undoes automatically.
	StuckCommits
	// AwaitsReplica is a restarted primary whose wait for a replica a switchover can end.
	AwaitsReplica
	// MayHaveLostCommits is such a primary, or an Unconfirmed server, if the switchover needs force.
	MayHaveLostCommits
	// Resumable is a flashback that can be continued.
	Resumable
	// Readded is a server that needed a rebuild when it was removed.
	Readded
	// LoginInDoubt is a replica for whose host the configured login is not known to work.
	LoginInDoubt
	// LoginFails is a replica for whose host that login is known not to work.
	LoginFails
	// Correctable is an errant replica whose GTIDs an operator can correct without a rebuild.
	Correctable
	// Unconfirmed is an opened replica that nobody follows. A switchover has to name that server.
	Unconfirmed
)

// Applies reports whether the offer suits the circumstances.
func (o Offer) Applies(c Case) bool { return c&o.If == o.If && c&o.Unless == 0 }

// Complete returns the remedy that consists of the manual steps and the command. server is "" if the planner chooses it.
func (o Offer) Complete(steps, server string) string {
	command := CommandLine(o.Operation, server)
	if o.Force {
		command += " --force"
	}
	if steps == "" {
		return command
	}
	return fmt.Sprintf(o.Text, steps, command)
}

// Refuse returns the remedy if the planner refuses the operation. The manual steps stay, because they may remove the reason,
// unless they are only another way to do what the planner refuses.
func (o Offer) Refuse(steps, reason string) string {
	if steps == "" || o.Text == commandAlone {
		return reason
	}
	return steps + ". However, " + reason
}

const (
	commandAlone = "%[2]s"
	// spelledOut follows steps that end by naming the operation in words.
	spelledOut = "%[1]s: %[2]s"
	thenRun    = "%[1]s, and then run: %[2]s"
)

// These offers are shared by several rows.
var (
	rejoin             = Offer{Operation: "rejoin", Text: commandAlone}
	rebuild            = Offer{Operation: "rebuild", Text: commandAlone}
	howToRebuild       = Offer{Operation: "rebuild", Unless: Relocation | Delayed, Text: "%[1]s. To rebuild it: %[2]s"}
	rebuildAfterSaving = Offer{Operation: "rebuild", Force: true, Text: spelledOut}
	flashbackByHand    = Offer{Operation: "flashback", Text: thenRun}

	acceptLoss = Offer{Operation: "failover", Force: true, If: FailoverRefused, Optional: true,
		Text: "%[1]s, or accept the possible loss: %[2]s"}
	// replacePrimary is only for faults that waiting does not end, and so not for a large commit. Nor does it suit a client's lock,
	// which is simpler to end, or a lack of acknowledgements, which a successor would have too.
	replacePrimary = Offer{Operation: "failover", Force: true, If: OnPrimary | Commandable, Unless: Recent, Optional: true,
		Text: "%[1]s. Or replace the primary: %[2]s"}
)

// CodePrimaryUp is the refusal to replace a primary that answers. Clients add no hint that it can be forced: its remedy offers
// --force where replacePrimary applies, and otherwise waiting or the remedy itself is the better way.
const CodePrimaryUp = "primary_up"
