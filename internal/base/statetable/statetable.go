package statetable

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// Table holds the rows of one cluster. Its statements are for a session with an empty sql_mode.
type Table struct {
	Schema, Cluster string
	// ID is cluster_id, or empty. It is put before the writer's name in each row, because a backup of another
	// cluster with the same name may have been restored here.
	ID string
}

const idPrefix = "cluster_id="

func (t Table) tag() string {
	if t.ID == "" {
		return ""
	}
	return idPrefix + t.ID + " "
}

// Row is one row. Of the copies on the servers, the one with the highest Version counts.
type Row struct {
	Name, Value string
	Version     uint64
	Writer      string
	Age         time.Duration
}

// QuotedSchema is the schema as SQL writes it.
func (t Table) QuotedSchema() string { return sqlquote.Identifier(t.Schema) }

// String is the table as SQL writes it.
func (t Table) String() string { return t.QuotedSchema() + ".`state`" }

// Create makes the table if it is missing.
func (t Table) Create() []string {
	return []string{
		"CREATE DATABASE IF NOT EXISTS " + t.QuotedSchema(),
		"CREATE TABLE IF NOT EXISTS " + t.String() + " (cluster VARCHAR(64), name VARCHAR(128), value TEXT, version BIGINT UNSIGNED," +
			" monitor VARCHAR(255), at DATETIME(6), PRIMARY KEY (cluster, name)) ENGINE=InnoDB",
	}
}

const selectRows = "SELECT name, value, version, TIMESTAMPDIFF(MICROSECOND, at, UTC_TIMESTAMP(6)) AS age"

// Select reads name, value, version, and age in microseconds of all rows but those with another cluster_id.
func (t Table) Select() string {
	query := selectRows + " FROM " + t.String() + " WHERE cluster=" + sqlquote.String(t.Cluster)
	if t.ID != "" {
		query += " AND (LOCATE(" + sqlquote.String(idPrefix) + ", monitor)<>1 OR LOCATE(" + sqlquote.String(t.tag()) + ", monitor)=1)"
	}
	return query
}

// SelectMarks is Select for the rows of all clusters that keep readers away from a server, or that identify the server and its
// cluster. It adds the columns cluster and monitor, and the given expressions.
func (t Table) SelectMarks(expressions string) string {
	return fmt.Sprintf("%s, cluster, monitor, %s FROM %s WHERE name IN ('%s','%s','%s','%s') OR name LIKE '%s%%' OR name LIKE '%s%%'",
		selectRows, expressions, t, StampName, PrimaryName, SuspectsName, UnloggedName, OverridePrefix, RebuildPrefix)
}

// IDOf returns the cluster_id in a value of the column monitor; "" if there is none.
func IDOf(monitor string) string {
	tag, _, _ := strings.Cut(monitor, " ")
	if id, ok := strings.CutPrefix(tag, idPrefix); ok {
		return id
	}
	return ""
}

// Claim puts the cluster_id into the rows that were written without one.
func (t Table) Claim() string {
	return fmt.Sprintf("UPDATE %s SET monitor=CONCAT(%s, monitor) WHERE cluster=%s AND LOCATE(%s, monitor)<>1",
		t, sqlquote.String(t.tag()), sqlquote.String(t.Cluster), sqlquote.String(idPrefix))
}

// Upsert writes at least one row. It is one statement with one commit, because super_read_only is off meanwhile.
func (t Table) Upsert(rows ...Row) string {
	values := make([]string, len(rows))
	for i, r := range rows {
		values[i] = fmt.Sprintf("(%s, %s, %s, %d, %s, UTC_TIMESTAMP(6) - INTERVAL %d MICROSECOND)",
			sqlquote.String(t.Cluster), sqlquote.String(r.Name), sqlquote.String(r.Value), r.Version,
			sqlquote.String(t.tag()+r.Writer), max(r.Age, 0).Microseconds())
	}
	return "INSERT INTO " + t.String() + " (cluster, name, value, version, monitor, at) VALUES " + strings.Join(values, ", ") +
		" ON DUPLICATE KEY UPDATE value=VALUES(value), version=VALUES(version), monitor=VALUES(monitor), at=VALUES(at)"
}

// SemiSyncName is the name of the row that holds a SemiSync as JSON.
const SemiSyncName = "semi-sync"

// SemiSync is the primary side of semi-sync on a writable primary.
type SemiSync struct {
	Server        string `json:"server"`
	On            bool   `json:"on"`
	TimeoutMS     int64  `json:"timeout_ms,omitempty"`
	WaitPoint     string `json:"wait_point,omitempty"`
	WaitNoReplica bool   `json:"wait_no_replica,omitempty"`
	WaitCount     int    `json:"wait_count,omitempty"`
	// Suspended is true if lockstepctl recover has left semi-sync off for lack of replicas. On is false then, so that
	// earlier releases do not block the commits.
	Suspended bool `json:"suspended,omitempty"`
}

// SemiSyncOf records the settings of a server.
func SemiSyncOf(server string, s topology.SemiSync) SemiSync {
	return SemiSync{Server: server, On: s.PrimaryOn, TimeoutMS: s.Timeout.Milliseconds(), WaitPoint: s.WaitPoint,
		WaitNoReplica: s.WaitNoReplica, WaitCount: s.WaitCount}
}

// Settings are the recorded settings.
func (r SemiSync) Settings() topology.SemiSync {
	return topology.SemiSync{Known: true, PrimaryOn: r.On, Timeout: time.Duration(r.TimeoutMS) * time.Millisecond,
		WaitPoint: r.WaitPoint, WaitNoReplica: r.WaitNoReplica, WaitCount: r.WaitCount}
}

// Wanted are the settings for a primary that has enough replicas.
func (r SemiSync) Wanted() topology.SemiSync {
	r.On = r.On || r.Suspended
	return r.Settings()
}

// StampName is the name of the row that identifies the data of the server that has it. It differs between the servers.
const StampName = "stamp"

// StampedMember returns the name in a stamp, which is followed by # and a number.
func StampedMember(stamp string) string { return stamp[:max(strings.LastIndexByte(stamp, '#'), 0)] }

// Stamp writes that row.
func (t Table) Stamp(stamp, writer string) string { return t.Local(StampName, stamp, writer) }

// Local writes a row that has no time, so the monitors of all releases leave it out when they merge and copy the rows.
func (t Table) Local(name, value, writer string) string {
	return fmt.Sprintf("INSERT INTO %s (cluster, name, value, version, monitor, at) VALUES (%s, %s, %s, 0, %s, NULL)"+
		" ON DUPLICATE KEY UPDATE value=VALUES(value), monitor=VALUES(monitor)",
		t, sqlquote.String(t.Cluster), sqlquote.String(name), sqlquote.String(value), sqlquote.String(t.tag()+writer))
}
