package publish

import (
	"cmp"
	"strings"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/events"
)

// logEntry is how an event is logged.
type logEntry struct {
	// sentence may contain $server, $from, $code and $operation.
	sentence string
	warn     bool
	// repeats names the monitor's own log event for the same change, if there always is one.
	repeats string
}

// logEntries has the events by name, and those of operations by their last word.
var logEntries = map[string]logEntry{
	events.Alarm:       {sentence: "the cluster needs an operator", warn: true},
	events.AllClear:    {sentence: "the cluster no longer needs an operator"},
	PrimaryFound:       {sentence: "writes go to $server now", repeats: "primary"},
	PrimaryChanged:     {sentence: "writes go to $server now, instead of $from", repeats: "primary"},
	PrimaryLost:        {sentence: "this monitor no longer sends writes to $server", warn: true},
	PrimaryFailed:      {sentence: "the primary counts as failed", warn: true},
	PrimaryRecovered:   {sentence: "the cluster no longer has a failed primary"},
	Outage:             {sentence: "this monitor reports an outage that no failover has ended", warn: true},
	OutageEnded:        {sentence: "the outage that this monitor reported has ended"},
	MajorityGained:     {sentence: "this monitor has gained the majority of the server locks", repeats: "role_changed"},
	MajorityLost:       {sentence: "this monitor no longer holds the majority of the server locks", warn: true},
	MonitorSettled:     {sentence: "this monitor may run operations now", repeats: "role_changed"},
	ServerUp:           {sentence: "$server answers this monitor again", repeats: "server_changed"},
	ServerDown:         {sentence: "$server has stopped answering this monitor", warn: true, repeats: "server_changed"},
	ReplicaDown:        {sentence: "$server is down, and is not the primary", repeats: "server_changed"},
	ReplicaOverdue:     {sentence: "$server has been down for longer than a restart takes", warn: true},
	ReplicaReturned:    {sentence: "$server has returned after it was reported as down"},
	ReplicaLagging:     {sentence: "the replication lag of $server exceeds lag_limit"},
	ReplicaCaughtUp:    {sentence: "$server no longer counts as lagging", repeats: "server_changed"},
	ReplicationStopped: {sentence: "replication has stopped on $server", warn: true},
	ReplicationRuns:    {sentence: "replication is running again on $server", repeats: "server_changed"},
	MaintenanceSet:     {sentence: "the maintenance of $server has begun"},
	MaintenanceCleared: {sentence: "the maintenance of $server has ended", repeats: "server_changed"},
	DrainSet:           {sentence: "$server is drained and gets no new readers", repeats: "server_changed"},
	DrainCleared:       {sentence: "$server is no longer drained", repeats: "server_changed"},
	FaultRaised:        {sentence: "$server has the fault $code", warn: true, repeats: "fault"},
	FaultCleared:       {sentence: "the fault $code is no longer reported for $server"},
	Paused:             {sentence: "an operator has paused automatic operations"},
	Resumed:            {sentence: "automatic operations are no longer paused"},
	FailoverBlocked:    {sentence: "the last failover blocks another automatic failover", warn: true},
	FailoverUnblocked:  {sentence: "the last failover no longer blocks another automatic failover"},

	"started": {sentence: "$operation is running", repeats: "operation_started"},
	"done":    {sentence: "$operation is complete", repeats: "operation_ended"},
	"failed":  {sentence: "$operation was not completed", repeats: "operation_ended"},
}

func logEvent(log zerolog.Logger, e Event) {
	entry := entryOf(e)
	level := zerolog.InfoLevel
	if entry.warn {
		level = zerolog.WarnLevel
	}
	l := log.WithLevel(level).Str("event", e.Name).Str("id", e.ID).Str("cluster", e.Cluster).Bool("primary_monitor", e.PrimaryMonitor)
	for _, field := range [][2]string{
		{"server", e.Server}, {"from", e.From}, {"to", e.To}, {"operation", e.Operation}, {"outcome", e.Outcome}, {"code", e.Code},
		{"repeats", entry.repeats},
	} {
		if field[1] != "" {
			l.Str(field[0], field[1])
		}
	}
	l.Str("reason", e.Reason).Msg(entry.sentence)
}

// entryOf returns the entry of an event with its sentence filled in.
func entryOf(e Event) logEntry {
	entry, found := logEntries[e.Name]
	operation := ""
	if !found {
		words := strings.Split(e.Name, "_")
		last := len(words) - 1
		entry, operation = logEntries[words[last]], human.Operation(strings.Join(words[:last], "-"), e.From, e.To)
	}
	values := strings.NewReplacer("$server", cmp.Or(e.Server, "the cluster"), "$from", e.From, "$code", e.Code, "$operation", operation)
	entry.sentence = values.Replace(entry.sentence)
	return entry
}
