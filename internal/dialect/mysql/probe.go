// Package mysql is the MySQL dialect, of the same shape as package mariadb: which
// statements show the state of a server, how their results are read, and which
// change it. It sends nothing itself.
//
// The package is part of the monitor and is not meant for use by other programs.
//
// Statements and variables were renamed during the life of 8.0: a Dialect knows
// the words of one version. Semi-synchronous replication is a plugin, in two
// versions with different names; a server may have none.
package mysql

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/dialect/rowparse"
	"github.com/lockstep-ha/lockstep/internal/dialect/sourcetls"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// minVersion is the oldest version with the privileges and variables relied on.
var minVersion = [3]int{8, 0, 16}

// Plugin is which plugin of semi-synchronous replication a server has.
type Plugin uint8

// Plugins.
const (
	NoPlugin  Plugin = iota
	OldPlugin        // rpl_semi_sync_master_..., rpl_semi_sync_slave_...
	NewPlugin        // rpl_semi_sync_source_..., rpl_semi_sync_replica_..., from 8.0.26 on
)

// Dialect is what one server understands.
type Dialect struct {
	Version topology.Version
	Plugin  Plugin
}

// Of returns the dialect of a server as far as it has been seen.
func Of(s topology.Server) Dialect {
	d := Dialect{Version: s.Version}
	switch {
	case s.SemiSync.Known && s.SemiSync.NewNames:
		d.Plugin = NewPlugin
	case s.SemiSync.Known:
		d.Plugin = OldPlugin
	}
	return d
}

// PluginStatement shows which plugin of semi-synchronous replication there is: see
// ParsePlugin.
const PluginStatement = `SHOW GLOBAL VARIABLES LIKE 'rpl\_semi\_sync\_%\_enabled'`

// ParsePlugin reads the answer to PluginStatement. Both sides must be there.
func ParsePlugin(t *sqlrows.Table) Plugin {
	has := map[string]bool{}
	for i := range t.Rows {
		has[t.Row(i).String("Variable_name")] = true
	}
	switch {
	case has["rpl_semi_sync_source_enabled"] && has["rpl_semi_sync_replica_enabled"]:
		return NewPlugin
	case has["rpl_semi_sync_master_enabled"] && has["rpl_semi_sync_slave_enabled"]:
		return OldPlugin
	}
	return NoPlugin
}

// ReplicaSideOn reads from the answer to PluginStatement whether the server acknowledges commits, for
// which the replica's plugin alone is enough.
func ReplicaSideOn(t *sqlrows.Table) bool {
	for i := range t.Rows {
		if name := t.Row(i).String("Variable_name"); name == "rpl_semi_sync_replica_enabled" || name == "rpl_semi_sync_slave_enabled" {
			return t.Row(i).String("Value") == "ON"
		}
	}
	return false
}

// GroupStatement shows the name of the group of a member of Group Replication;
// nothing, or an empty Value, on other servers.
const GroupStatement = "SHOW GLOBAL VARIABLES LIKE 'group_replication_group_name'"

// CheckVersion returns an error for servers that are too old.
func CheckVersion(v topology.Version) error {
	if !v.AtLeast(minVersion[0], minVersion[1], minVersion[2]) {
		return fmt.Errorf("MySQL %s is not supported: %d.%d.%d is the minimum version", v.Text, minVersion[0], minVersion[1], minVersion[2])
	}
	return nil
}

// word returns the newer one of two words where the version knows it.
func (d Dialect) word(newer, older string, major, minor, patch int) string {
	if d.Version.AtLeast(major, minor, patch) {
		return newer
	}
	return older
}

// replica is REPLICA, or SLAVE before 8.0.22.
func (d Dialect) replica() string { return d.word("REPLICA", "SLAVE", 8, 0, 22) }

// ReplicationStatement shows the replication connections of all channels. It needs
// REPLICATION CLIENT.
func (d Dialect) ReplicationStatement() string { return "SHOW " + d.replica() + " STATUS" }

// ProbeColumns are the columns of a SELECT that show the state of a server.
func (d Dialect) ProbeColumns() []string {
	columns := []string{
		"@@global.read_only AS read_only",
		"@@global.super_read_only AS super_read_only",
		"@@global.offline_mode AS offline_mode",
		"@@global.server_id AS server_id",
		"@@global.server_uuid AS server_uuid",
		"@@global.gtid_owned AS gtid_owned", // first: what is committed meanwhile is in the next
		"@@global.gtid_executed AS gtid_executed",
		"@@global.gtid_purged AS gtid_purged",
		"@@global.gtid_mode AS gtid_mode",
		"@@global.enforce_gtid_consistency AS enforce_gtid_consistency",
		"@@global.log_bin AS log_bin",
		"@@global." + d.word("log_replica_updates", "log_slave_updates", 8, 0, 26) + " AS log_replica_updates",
		"@@global.binlog_format AS binlog_format",
		"@@global.sync_binlog AS sync_binlog",
		"@@global.innodb_flush_log_at_trx_commit AS flush_log",
		"@@global.innodb_force_recovery AS force_recovery",
		"@@global.innodb_read_only AS innodb_read_only",
		"@@global.binlog_group_commit_sync_no_delay_count AS group_count",
		"@@global.binlog_group_commit_sync_delay AS group_micros",
		"CONCAT(@@hostname,':',@@port,' ',@@datadir) AS instance",
	}
	if d.Plugin == NoPlugin {
		return columns
	}
	primary, replica, no := "master", "slave", "slave"
	if d.Plugin == NewPlugin {
		primary, replica, no = "source", "replica", "replica"
	}
	side := "@@global.rpl_semi_sync_" + primary + "_"
	return append(columns,
		side+"enabled AS semi_sync_primary",
		side+"timeout AS semi_sync_timeout",
		side+"wait_point AS semi_sync_wait_point",
		side+"wait_for_"+replica+"_count AS semi_sync_wait_count",
		side+"wait_no_"+no+" AS semi_sync_wait_no_replica",
		"@@global.rpl_semi_sync_"+replica+"_enabled AS semi_sync_replica")
}

// ParseVariables reads what ProbeColumns asked for into s.
func (d Dialect) ParseVariables(s *topology.Server, row sqlrows.Row) error {
	p, optional := rowparse.Parser{Row: row}, rowparse.Parser{Row: row}
	s.ReadOnly, s.SuperReadOnly = p.Flag("read_only"), p.Flag("super_read_only")
	s.ReadOnlyText, s.Offline = row.String("read_only"), p.Flag("offline_mode")
	if s.SuperReadOnly == topology.Yes && s.ReadOnly == topology.Yes {
		s.ReadOnlyText = "super"
	}
	s.ServerID = p.Number("server_id")
	uuid, err := gtid.ParseUUID(row.String("server_uuid"))
	p.Note("server_uuid", err)
	s.UUID = uuid
	executed := p.Set("gtid_executed")
	s.BinlogState, s.BinlogPos, s.CurrentPos = gtid.StateOfSet(executed), gtid.PositionOfSet(executed), gtid.PositionOfSet(executed)
	s.SlavePos = gtid.PositionOfSet(executed.Subtract(executed.ForUUID(uuid)))
	s.Purged = p.Set("gtid_purged")
	s.Committing, err = gtid.ParseOwned(p.NotNull("gtid_owned"))
	p.Note("gtid_owned", err)
	s.GTIDMode = p.Word("gtid_mode", "OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON")
	s.StrictMode = topology.Unknown
	if row.String("enforce_gtid_consistency") != "WARN" {
		s.StrictMode = optional.Flag("enforce_gtid_consistency")
	}
	optional.Tolerate(s)
	s.Rescue = p.Rescue(1)
	s.LogBin = p.Flag("log_bin")
	s.LogReplicaWrites = p.Flag("log_replica_updates")
	s.BinlogFormat = p.Word("binlog_format", "ROW", "MIXED", "STATEMENT")
	s.Instance = row.String("instance")
	s.GroupCommit = topology.GroupCommit{Count: p.Number("group_count"), Micros: p.Number("group_micros")}
	p.RequireNumbers("sync_binlog", "flush_log")
	s.Durability = mariadb.ParseDurability(row, topology.No)
	s.SemiSync = topology.SemiSync{NoPlugin: true}
	if d.Plugin != NoPlugin {
		s.SemiSync = topology.SemiSync{
			Known:         true,
			NewNames:      d.Plugin == NewPlugin,
			PrimaryOn:     p.Flag("semi_sync_primary") == topology.Yes,
			ReplicaOn:     p.Flag("semi_sync_replica") == topology.Yes,
			Timeout:       time.Duration(min(p.Number("semi_sync_timeout"), 1<<40)) * time.Millisecond,
			WaitPoint:     p.Word("semi_sync_wait_point", "AFTER_SYNC", "AFTER_COMMIT"),
			WaitCount:     int(min(p.Number("semi_sync_wait_count"), 1<<16)),
			WaitNoReplica: p.Flag("semi_sync_wait_no_replica") == topology.Yes,
		}
	}
	return p.Err
}

// ParseReplication reads the result of ReplicationStatement into s.
func (d Dialect) ParseReplication(s *topology.Server, t *sqlrows.Table) error {
	s.ReplicationKnown = true
	s.Replication = nil
	source, replica := "Source", "Replica"
	if !d.Version.AtLeast(8, 0, 22) {
		source, replica = "Master", "Slave"
	}
	relayLogWaits := false
	for i := range t.Rows {
		row := t.Row(i)
		p, optional := rowparse.Parser{Row: row}, rowparse.Parser{Row: row}
		r := topology.Replication{
			Name:           row.String("Channel_Name"),
			Host:           row.String(source + "_Host"),
			User:           row.String(source + "_User"),
			Port:           int(min(p.Number(source+"_Port"), 65535)),
			SourceServerID: p.Number(source + "_Server_Id"),
			IO:             p.Thread(replica + "_IO_Running"),
			SQL:            p.Thread(replica + "_SQL_Running"),
			Received:       gtid.PositionOfSet(p.Set("Retrieved_Gtid_Set")),
			UsesGTID:       p.Word("Auto_Position", "0", "1") == "1",
			Delay:          p.Number("SQL_Delay"),
			Delaying:       row.String("SQL_Remaining_Delay") != "",
			IOErrno:        p.Number("Last_IO_Errno"),
			SQLErrno:       p.Number("Last_SQL_Errno"),
			IOError:        row.String("Last_IO_Error"),
			TLS:            p.Word(source+"_SSL_Allowed", "Yes", "No", "Ignored") == "Yes",
			TLSOptions:     sourcetls.Parse(row.String, source),
			ReadAhead:      mariadb.ReadAhead(row, source),
			ReadFile:       row.String(source + "_Log_File"),
			ReadPos:        p.Number("Read_" + source + "_Log_Pos"),
			Applied:        mariadb.Applied(row, source),
		}
		r.RelayLogUnopened = rowparse.RelayLogUnopened(row, &r)
		r.SecondsBehind, r.Seconds = optional.Lag("Seconds_Behind_" + source)
		optional.Tolerate(s)
		r.ReadSQLError(row.String("Last_SQL_Error"))
		r.ReadFilters(row.String)
		p.RequireNumbers("Exec_" + source + "_Log_Pos")
		if p.Err != nil {
			s.ReplicationKnown = false
			return fmt.Errorf("replication channel %q: %w", r.Name, p.Err)
		}
		if r.Host == "" && strings.HasPrefix(r.Name, "group_replication_") {
			continue // not a connection to a source
		}
		s.Replication = append(s.Replication, r)
		relayLogWaits = relayLogWaits || row.String(replica+"_IO_State") == "Waiting for disk space"
	}
	// The IO thread shows no error meanwhile. On a primary, that code would mean that the writes wait.
	if relayLogWaits && s.ReadOnly == topology.Yes {
		s.Faults = append(s.Faults, topology.Fault{Code: topology.CodeDiskFull,
			Text:   "the relay log disk of " + s.Name + " is full, and its IO thread waits for space",
			Remedy: "free space on that disk, and replication resumes within a minute"})
	}
	return nil
}

// HeartbeatStatement counts the heartbeats that each channel has received. It needs
// SELECT on the table, and performance_schema=ON.
const HeartbeatStatement = "SELECT CHANNEL_NAME, COUNT_RECEIVED_HEARTBEATS FROM performance_schema.replication_connection_status"

// ParseHeartbeats reads the result of HeartbeatStatement into s.
func ParseHeartbeats(s *topology.Server, t *sqlrows.Table) error {
	for i := range t.Rows {
		p := rowparse.Parser{Row: t.Row(i)}
		n := p.Number("COUNT_RECEIVED_HEARTBEATS")
		if p.Err != nil {
			return p.Err
		}
		for k := range s.Replication {
			if s.Replication[k].Name == t.Row(i).String("CHANNEL_NAME") {
				s.Replication[k].Heartbeats = n
			}
		}
	}
	return nil
}

// Faults names settings without which a server cannot be part of a cluster, or is of no use.
func Faults(s topology.Server) (out []topology.Fault) {
	if s.Offline == topology.Yes {
		out = append(out, topology.Fault{Code: "offline_mode", Text: s.Name + " is in offline_mode: it accepts neither clients " +
			"nor replicas", Remedy: "SET GLOBAL offline_mode=0 on " + s.Name})
	}
	if s.GTIDMode == "ON" {
		return out
	}
	return append(out, topology.Fault{Code: "gtid_mode", Text: fmt.Sprintf("%s has gtid_mode %s: it can neither replace the "+
		"primary nor rejoin", s.Name, s.GTIDMode),
		Remedy: "run lockstepctl prepare, which turns GTIDs on while replication runs"})
}
