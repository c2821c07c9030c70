package planning

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// FlashbackTask is a part of a flashback that runs beside the monitor's loop.
type FlashbackTask string

// Tasks, in the order in which they run.
const (
	TaskInspect    FlashbackTask = "inspect"    // find out what would be undone, and change nothing
	TaskDisconnect FlashbackTask = "disconnect" // close client connections, end the stuck commits and set read_only
	TaskSave       FlashbackTask = "save"       // like TaskInspect, and keep the file
	TaskUndo       FlashbackTask = "undo"       // apply the file in reverse
	TaskRenumber   FlashbackTask = "renumber"   // rotate the new binary log past the names of the deleted ones
	TaskCompare    FlashbackTask = "compare"    // compare the rows of the file with the primary's
)

// FlashbackOrder is one task.
type FlashbackOrder struct {
	Task            FlashbackTask
	Server, Primary topology.Server
	// File is from TaskSave.
	File string
	// Record is FlashbackMark.Record.
	Record string
	// NextBinlog is for TaskRenumber.
	NextBinlog uint64
	// Committed, if set, is from the task before. TaskDisconnect and TaskSave fail if the server has committed more since.
	Committed string
}

// Findings are the result of a task. Most describe the transactions that only the server has.
type Findings struct {
	// Obstacle is a reason against the flashback that another attempt would find again. The task has changed nothing.
	Obstacle           string
	File               string
	Transactions, Rows int
	Tables             []string
	// Foreign is true if one originated on another server, Interleaved if one precedes a transaction that the primary has.
	Foreign, Interleaved bool
	// Restarted is true if the server was started after it had logged one, WrittenSinceStart if it has written since its start.
	Restarted, WrittenSinceStart bool
	// ShutDown is true if the run of the server that logged the first of them has ended with a clean shutdown.
	ShutDown bool
	// Waiting is true if none has been committed while its client was connected. Committed identifies what has been committed.
	Waiting   bool
	Committed string
	// Released is true if an earlier attempt has ended their waits and confirmed none.
	Released bool
	// Readers are the replicas and other readers outside the configuration that may have received them.
	Readers []string
	// NextBinlog is the first number that the server has not used for a binary log; zero if unknown.
	NextBinlog uint64
}

// FlashbackStage is how far a flashback has changed a server.
type FlashbackStage string

// Stages. In all but the first, the server counts as one whose rebuild is unfinished.
const (
	StageNone      FlashbackStage = ""
	StageUndoing   FlashbackStage = "undoing"   // its rows and its GTIDs may not match
	StageComparing FlashbackStage = "comparing" // both are undone, and the rows have not been compared
	StageFailed    FlashbackStage = "failed"    // only a rebuild makes it usable
)

// FlashbackMark is the progress of a flashback in the state table.
type FlashbackMark struct {
	Stage FlashbackStage `json:"stage"`
	// History is the Fingerprint of the server before its GTIDs were removed, and Common what it is to be afterwards.
	History string `json:"history,omitempty"`
	Common  string `json:"common,omitempty"`
	File    string `json:"file,omitempty"`
	// Record names the note that the undo commits on the server, from which any monitor can compare the rows.
	// Target is the history whose Fingerprint is Common. The marks of 0.3.0 have neither.
	Record string `json:"record,omitempty"`
	Target string `json:"target,omitempty"`
	// NextBinlog is from the Findings.
	NextBinlog uint64 `json:"next_binlog,omitempty"`
	// Exposed names the undone GTIDs and the readers outside the configuration that may have them; "" for no such reader.
	Exposed string `json:"exposed,omitempty"`
	// Problem says why it has failed.
	Problem string `json:"problem,omitempty"`
}

// Fingerprint is a short text that changes with a server's history.
func Fingerprint(history gtid.State) string {
	sum := sha256.Sum256([]byte(history.String()))
	return hex.EncodeToString(sum[:12])
}

// FlashbackWork is a running task. Its methods return at once.
type FlashbackWork interface {
	// Result returns the findings once it has ended.
	Result() (f Findings, ended bool, err error)
	Stop()
}

// Flashbacker is Servers that can carry out a flashback.
type Flashbacker interface {
	// BeginTask is called right after the majority was verified.
	BeginTask(ctx context.Context, o FlashbackOrder, limit time.Duration) FlashbackWork
	// MarkFlashback writes a mark on the servers. It returns what is missing until enough of them have it, "" for nothing.
	MarkFlashback(ctx context.Context, server, operation string, m FlashbackMark) (missing string)
	// NoteUnconfirmed records that no client was told of a transaction that only this server has.
	NoteUnconfirmed(server topology.Server)
}
