package topology

import (
	"slices"
	"strings"
)

// ApplySettings are the global variables by which a replica's data can differ from its source's
// while the GTIDs match. The lists hold sorted name=value entries.
type ApplySettings struct {
	// Known is false until the server has reported them.
	Known bool
	// Filters are the global replicate_* filters, which also show on a server that replicates
	// nothing. MySQL shows them only to an account that may read performance_schema.
	Filters []string
	// Omissions drop rows and do not show in the replica status.
	Omissions []string
	// Tolerances let the SQL thread continue where it would otherwise stop with an error.
	Tolerances []string
	// BinlogFiltered is set with binlog_do_db or binlog_ignore_db, whatever may_differ says.
	BinlogFiltered bool
	// BinlogFilterUnknown is set if those two could not be read.
	BinlogFilterUnknown bool
	// FiltersUnknown is set if Filters could not be read, although the rest is known.
	FiltersUnknown bool
	// ChecksUnread is set if an SQL thread runs under an account, and Checks could not be read.
	ChecksUnread bool
	// Checks are those of each channel of a MySQL server.
	Checks map[string]ApplierChecks
}

// filterColumns are the columns of the replica status that make a channel skip or redirect changes.
// Where a global variable sets one, it has the same name.
var filterColumns = []string{
	"Replicate_Do_DB", "Replicate_Do_Domain_Ids", "Replicate_Do_Table", "Replicate_Ignore_DB", "Replicate_Ignore_Domain_Ids",
	"Replicate_Ignore_Server_Ids", "Replicate_Ignore_Table", "Replicate_Rewrite_DB", "Replicate_Wild_Do_Table",
	"Replicate_Wild_Ignore_Table",
}

// applyVariable is a global variable whose value can change what a replica stores.
type applyVariable struct {
	name    string
	differs func(value string) bool
}

func except(safe string) func(string) bool {
	return func(v string) bool { return v != "" && v != safe }
}

func containing(s string) func(string) bool {
	return func(v string) bool { return strings.Contains(v, s) }
}

var (
	omittingVariables = []applyVariable{
		{"default_storage_engine", containing("BLACKHOLE")},
		{"enforce_storage_engine", containing("BLACKHOLE")},
		{"replicate_events_marked_for_skip", except("REPLICATE")},
	}
	toleratingVariables = []applyVariable{
		{"replica_exec_mode", except("STRICT")},
		{"replica_skip_errors", except("OFF")},
		{"replica_type_conversions", containing("ALL_LOSSY")},
		{"slave_exec_mode", except("STRICT")},
		{"slave_run_triggers_for_rbr", except("NO")},
		{"slave_skip_errors", except("OFF")},
		{"slave_type_conversions", containing("ALL_LOSSY")},
	}
)

// ApplyVariables names the variables that ParseApplySettings reads. No server has all of them.
func ApplyVariables() []string {
	var names []string
	for _, column := range filterColumns {
		names = append(names, strings.ToLower(column))
	}
	for _, v := range slices.Concat(omittingVariables, toleratingVariables) {
		names = append(names, v.name)
	}
	return names
}

// ParseApplySettings reads global variables, given by their lower-case names.
func ParseApplySettings(values map[string]string) ApplySettings {
	differing := func(variables []applyVariable) (out []string) {
		for _, v := range variables {
			if value := values[v.name]; v.differs(strings.ToUpper(value)) {
				out = append(out, v.name+"="+value)
			}
		}
		return out
	}
	_, binlogRead := values[BinlogDoDB]
	return ApplySettings{
		Known:               values != nil,
		Filters:             filterRules(func(column string) string { return values[strings.ToLower(column)] }),
		Omissions:           differing(omittingVariables),
		Tolerances:          differing(toleratingVariables),
		BinlogFiltered:      values[BinlogDoDB]+values[BinlogIgnoreDB] != "",
		BinlogFilterUnknown: !binlogRead,
	}
}

// ReadFilters sets Filters, Filtered and Until from a row of the replica status.
func (r *Replication) ReadFilters(column func(name string) string) {
	r.Filters = filterRules(column)
	if n := column("Skip_Counter"); n != "" && n != "0" {
		r.Filters = append(r.Filters, "sql_slave_skip_counter="+n)
	}
	r.Filtered = len(r.Filters) > 0
	until := column("Until_Condition")
	r.Until = until != "" && until != "None"
}

// filterRules sorts each list, because servers print table filters in hash order.
func filterRules(value func(column string) string) (rules []string) {
	for _, column := range filterColumns {
		list := value(column)
		if list == "" {
			continue
		}
		if column != "Replicate_Rewrite_DB" { // there the order has a meaning
			items := strings.Split(list, ",")
			slices.Sort(items)
			list = strings.Join(items, ",")
		}
		rules = append(rules, strings.ToLower(column)+"="+list)
	}
	return rules
}

// Omits reports whether the server leaves out changes that it receives over a channel.
func (s *Server) Omits(link *Replication) bool { return link.Filtered || len(s.Apply.Omissions) > 0 }
