package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// setting is one by which applications notice that another server is the primary.
type setting struct {
	name string
	// worse reports whether another server has a value that harms who used the primary's.
	worse func(primary, other string) bool
	harm  string
}

// UTCOffset is what the time zone is compared by: its name says little, as SYSTEM, or CET in
// the place of CEST for a server that was started in winter.
const UTCOffset = "time_zone"

// Filters of the binary log, which servers show beside their settings.
const (
	BinlogDoDB     = "binlog_do_db"
	BinlogIgnoreDB = "binlog_ignore_db"
)

var settings = []setting{
	{"max_connections", less, "clients are refused earlier"},
	{"max_allowed_packet", less, "longer statements fail"},
	{"max_prepared_stmt_count", less, "fewer statements can be prepared"},
	{"wait_timeout", less, "idle connections are closed earlier"},
	{"group_concat_max_len", less, "longer results are cut off"},
	{"innodb_buffer_pool_size", lessThanHalf, "queries may be much slower"},
	{"sql_mode", differ, "statements may fail or store different values"},
	{"lower_case_table_names", differ, "tables may not be found"},
	{"character_set_server", differ, "new databases get a different default"},
	{"collation_server", differ, "new databases get a different default"},
	{"transaction_isolation", differ, "transactions may see different data"},
	{UTCOffset, differ, "NOW() returns a different time"},
	{"event_scheduler", lacksON, "scheduled events do not run"},
	{"local_infile", lacksON, "LOAD DATA LOCAL fails"},
	{"skip_name_resolve", gainsON, "accounts with host names cannot log in"},
	{"require_secure_transport", gainsON, "connections without TLS are refused"},
	{"have_ssl", lacksYES, "connections with TLS fail"},
	{"binlog_format", differ, "binary log consumers may not understand it"},
	{"binlog_row_image", differ, "binary log consumers may miss columns"},
	{BinlogDoDB, differ, "other databases are logged, and replicated"},
	{BinlogIgnoreDB, differ, "other databases are logged, and replicated"},
	{"sync_binlog", not1, "a crash can lose what was committed"},
	{"innodb_flush_log_at_trx_commit", flushesLess, "a crash can lose what was committed"},
}

func differ(primary, other string) bool   { return !strings.EqualFold(primary, other) }
func lacksON(primary, other string) bool  { return primary == "ON" && other != "ON" }
func gainsON(primary, other string) bool  { return primary != "ON" && other == "ON" }
func lacksYES(primary, other string) bool { return primary == "YES" && other != "YES" }
func not1(primary, other string) bool     { return primary == "1" && other != "1" }
func less(primary, other string) bool     { return number(other) < number(primary) }

func flushesLess(primary, other string) bool {
	return FlushLevel(primary).flushes() && !FlushLevel(other).flushes()
}

func lessThanHalf(primary, other string) bool { return number(other) < number(primary)/2 }

func number(s string) uint64 {
	n, _ := strconv.ParseUint(s, 10, 64) // the server writes what it has read as a number
	return n
}

// UnlikeNames are the settings that Unlike compares.
func UnlikeNames() []string {
	names := make([]string, len(settings))
	for i, s := range settings {
		names[i] = s.name
	}
	return names
}

// PrivilegedEvents is what the events are called that write to a read-only server.
const PrivilegedEvents = "privileged_events"

// ReadOnlyOrigin is what the values are called that say who has set read_only: MariaDB's
// GLOBAL_VALUE_ORIGIN, and its counterpart on MySQL.
const ReadOnlyOrigin = "read_only_origin"

// Values of ReadOnlyOrigin with which a server starts writable.
const (
	OriginDefault      = "COMPILE-TIME"  // neither its my.cnf nor anybody later has turned read_only on
	OriginPersistedOff = "PERSISTED-OFF" // MySQL's SET PERSIST overrides its my.cnf
)

// OpenFromStart reports whether a server is known to start writable.
func OpenFromStart(values map[string]string) bool {
	return values[ReadOnlyOrigin] == OriginDefault || values[ReadOnlyOrigin] == OriginPersistedOff
}

// Unlike names the settings of another server that would harm applications if it took the
// place of the primary, but for those that may differ.
func Unlike(primary, other map[string]string, mayDiffer []string) []string {
	var out []string
	for _, s := range settings {
		p, known := primary[s.name]
		o, there := other[s.name]
		if known && there && s.worse(p, o) && !slices.Contains(mayDiffer, s.name) {
			out = append(out, fmt.Sprintf("%s %s (%s)", s.name, change(p, o), s.harm))
		}
	}
	return out
}

// change says how a value differs from the primary's.
func change(primary, other string) string {
	if !strings.Contains(primary+other, ",") {
		return fmt.Sprintf("is %s, not %s", cmp.Or(other, "empty"), cmp.Or(primary, "empty"))
	}
	a, b := strings.Split(primary, ","), strings.Split(other, ",")
	without := func(list, these []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(list), func(s string) bool { return s == "" || slices.Contains(these, s) }), ",")
	}
	var parts []string
	if lacking := without(a, b); lacking != "" {
		parts = append(parts, "lacks "+lacking)
	}
	if more := without(b, a); more != "" {
		parts = append(parts, "has "+more)
	}
	return strings.Join(parts, " and ")
}
