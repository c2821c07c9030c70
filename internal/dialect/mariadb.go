package dialect

import (
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// maria is package mariadb for one version.
type maria struct{ v topology.Version }

// MariaDB is the dialect of a version of MariaDB.
func MariaDB(v topology.Version) Dialect { return maria{v} }

// ProbeColumns implements Dialect.
func (maria) ProbeColumns() []string { return mariadb.ProbeColumns() }

// ReplicationStatement implements Dialect.
func (maria) ReplicationStatement() string { return mariadb.ReplicationStatement }

// ParseVariables implements Dialect.
func (maria) ParseVariables(s *topology.Server, row sqlrows.Row) error {
	return mariadb.ParseVariables(s, row)
}

// ParseReplication implements Dialect.
func (maria) ParseReplication(s *topology.Server, t *sqlrows.Table) error {
	return mariadb.ParseReplication(s, t)
}

// Grants implements Dialect.
func (m maria) Grants() []Grant { return mariadb.Grants(m.v) }

// OperateGrants implements Dialect.
func (m maria) OperateGrants(events bool) []Grant { return mariadb.OperateGrants(m.v, events) }

// Lacking implements Dialect.
func (m maria) Lacking(grants [][]*string, needed []Grant) []Grant {
	return mariadb.Lacking(m.v, grants, needed)
}

// SilentStatement implements Dialect.
func (maria) SilentStatement(id uint64) string { return mariadb.SilentStatement(id) }

// SetReadOnly implements Dialect.
func (maria) SetReadOnly(wait time.Duration) string { return mariadb.SetReadOnly(wait) }

// SetWritable implements Dialect.
func (maria) SetWritable() string { return mariadb.SetWritable() }

// FenceIfHeld implements Dialect.
func (m maria) FenceIfHeld(wait time.Duration) string { return mariadb.FenceIfHeldFor(m.v, wait) }

// StopReceiving implements Dialect.
func (maria) StopReceiving(c string) string { return mariadb.StopReceiving(c) }

// StartReceiving implements Dialect.
func (maria) StartReceiving(c string) string { return mariadb.StartReceiving(c) }

// StartApplying implements Dialect.
func (maria) StartApplying(c string) string { return mariadb.StartApplying(c) }

// StopApplying implements Dialect.
func (maria) StopApplying(c string) string { return mariadb.StopApplying(c) }

// EndApplying implements Dialect.
func (maria) EndApplying() []string { return mariadb.EndApplying() }

// DropPart implements Dialect.
func (maria) DropPart(c string) []string { return mariadb.DropPart(c) }

// StopReplica implements Dialect.
func (maria) StopReplica(c string) string { return mariadb.StopReplica(c) }

// StartReplica implements Dialect.
func (maria) StartReplica(c string) string { return mariadb.StartReplica(c) }

// ForgetSource implements Dialect.
func (maria) ForgetSource(c string) string { return mariadb.ForgetSource(c) }

// ChangeSource implements Dialect.
func (m maria) ChangeSource(s Source) (statement, masked string, err error) {
	return mariadb.ChangeSource(m.v, s)
}

// ForgetHistory implements Dialect.
func (maria) ForgetHistory() []string {
	return []string{"RESET MASTER", "SET GLOBAL gtid_slave_pos=''"}
}

// SetHistory implements Dialect.
func (maria) SetHistory(position, state string) []string {
	return mariadb.SetHistory(position, state)
}

// DataSize implements Dialect.
func (maria) DataSize() string { return mariadb.DataSize }

// SemiSyncPrimaryOff implements Dialect.
func (maria) SemiSyncPrimaryOff() string { return mariadb.SemiSyncPrimaryOff }

// SemiSyncReplicaOn implements Dialect.
func (maria) SemiSyncReplicaOn() string { return mariadb.SemiSyncReplicaOn }

// SemiSyncLike implements Dialect.
func (maria) SemiSyncLike(s topology.SemiSync) []string { return mariadb.SemiSyncLike(s) }

// SemiSyncOffLingers implements Dialect.
func (m maria) SemiSyncOffLingers() bool { return mariadb.SemiSyncOffLingers(m.v) }

// RepointLingers is true: STOP SLAVE waits for what the SQL thread is at, which a dump or a report can
// hold up for as long as it lasts.
func (maria) RepointLingers() bool { return true }

// Hurried implements Dialect.
func (maria) Hurried(statements ...string) []string {
	return append([]string{mariadb.HurryStop}, statements...)
}

// StopAwaitsConnect implements Dialect.
func (m maria) StopAwaitsConnect() bool { return mariadb.StopAwaitsConnect(m.v) }

// ClientSessions implements Dialect.
func (maria) ClientSessions(except []string) string { return mariadb.ClientSessions(except) }

// PrivilegedSessions implements Dialect.
func (maria) PrivilegedSessions(except []string) string { return mariadb.PrivilegedSessions(except) }

// BlockedSessions implements Dialect.
func (maria) BlockedSessions(except []string) string { return mariadb.BlockedSessions(except) }

// EndedSessions implements Dialect.
func (maria) EndedSessions(except []string) string { return mariadb.EndedSessions(except) }

// OpenTransactions implements Dialect.
func (maria) OpenTransactions(except []string) string { return mariadb.OpenTransactions(except) }

// ApplierBlockers implements Dialect.
func (maria) ApplierBlockers(except []string) string { return mariadb.ApplierBlockers(except) }

// BlockCommits implements Dialect.
func (maria) BlockCommits(wait time.Duration) []string { return mariadb.BlockCommits(wait) }

// UnblockCommits implements Dialect.
func (maria) UnblockCommits() string { return mariadb.UnblockCommits }

// Kill implements Dialect.
func (maria) Kill(id uint64) string { return mariadb.Kill(id) }

// WriteLock implements Dialect. It is serversql.WriteLock, which this layer may not import.
func (maria) WriteLock() string {
	return "SET STATEMENT lock_wait_timeout=0, max_statement_time=1 FOR ALTER EVENT mysql.lockstep_probe RENAME TO mysql.lockstep_probe"
}

// PreparedTransactions implements Dialect.
func (maria) PreparedTransactions() string { return "" }

// WaitingCommits implements Dialect.
func (maria) WaitingCommits() string { return mariadb.WaitingCommits }

// WriteProbe implements Dialect.
func (maria) WriteProbe(schema, table string, limit time.Duration) string {
	return mariadb.WriteProbe(schema, table, limit)
}

// BinlogProbe implements Dialect.
func (maria) BinlogProbe() string { return mariadb.BinlogProbe }

// OldestBinlog implements Dialect.
func (maria) OldestBinlog() string { return mariadb.OldestBinlog }

// BinlogStart implements Dialect.
func (maria) BinlogStart(file string) string { return mariadb.BinlogStart(file) }

// BinlogEvents implements Dialect.
func (maria) BinlogEvents(file string) string { return mariadb.BinlogEvents(file) }

// Transactions implements Dialect.
func (maria) Transactions(t *sqlrows.Table, had gtid.State) []mariadb.Logged {
	var out []mariadb.Logged
	for _, x := range mariadb.Transactions(t, func(id gtid.GTID) bool { return !had.Contains(id) }) {
		out = append(out, mariadb.Logged{GTID: x.GTID.String(), Summary: x.Summary, More: x.More})
	}
	return out
}

// EventsStatement implements Dialect.
func (maria) EventsStatement() string { return mariadb.EventsStatement }

// EnableEvent implements Dialect.
func (maria) EnableEvent(e Event) string { return e.Enable() }

// DisableEvent implements Dialect.
func (maria) DisableEvent(e Event) string { return e.DisableOnReplica() }

// Wording implements Dialect.
func (maria) Wording() mariadb.Wording {
	return mariadb.Wording{Applied: "Gtid_IO_Pos = gtid_slave_pos", Kill: "KILL SOFT CONNECTION", DisableEvent: "DISABLE ON SLAVE"}
}

// Unlogged implements Dialect.
func (maria) Unlogged(statements ...string) string {
	return "SET SESSION sql_log_bin=0;" + strings.Join(statements, ";")
}

// Reseal implements Dialect.
func (maria) Reseal() string { return "" }

// DisksStatement implements Dialect.
func (maria) DisksStatement() string { return mariadb.DisksStatement }
