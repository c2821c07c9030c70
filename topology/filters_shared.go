package topology

import (
	"cmp"
	"slices"
	"strings"
)

// UnsharedFilter judges the filters of a server below source, given as own. They are shared, and so the cluster's design, if the
// source and each of its replicas leave out at least as much. A replica that is down counts as it was last seen.
//
// It returns "" for shared filters, and otherwise a rule by which the server lacks rows. certain is false if only unread settings
// keep that rule from counting as shared. ofSource are the source's filters: those of its channel, if it is a relay.
func UnsharedFilter(servers []Server, g Graph, source int, own, ofSource ApplySettings) (rule string, certain bool) {
	var proven, possible string
	compare := func(rules, others []string, known bool) {
		if beyond := FilterBeyond(rules, others); known {
			proven = cmp.Or(proven, beyond)
		} else {
			possible = cmp.Or(possible, beyond)
		}
	}
	compare(slices.Concat(own.Filters, own.Omissions), slices.Concat(ofSource.Filters, ofSource.Omissions), ofSource.Known)
	// A primary's filters do not affect its own writes, so a forgotten option there must not excuse a different one.
	for _, rule := range own.Filters {
		compare([]string{rule}, withOptionOf(rule, ofSource.Filters), ofSource.Known)
	}
	for _, j := range g.Replicas(source, false) {
		// A replica that only adds options is no better copy, even if its do list overrides a shared rule.
		others := LinkTo(servers, g, source, j).Filters
		if !every(own.Filters, func(rule string) bool { return slices.Contains(others, rule) }) {
			compare(own.Filters, others, true)
		}
		compare(own.Omissions, servers[j].Apply.Omissions, servers[j].Apply.Known)
	}
	return cmp.Or(proven, possible), proven != ""
}

// withOptionOf returns those of the rules that set the same option as one rule.
func withOptionOf(rule string, rules []string) []string {
	option, _, _ := strings.Cut(rule, "=")
	return slices.DeleteFunc(slices.Clone(rules), func(other string) bool { return !strings.HasPrefix(other, option+"=") })
}

// sharesFilters reports whether the filters of a nominee's channel are known to be shared.
func (r nominee) sharesFilters(link *Replication) bool {
	if unnamed := link.Filtered && len(link.Filters) == 0; unnamed || !r.replaced.Apply.Known {
		return false
	}
	own := ApplySettings{Filters: link.Filters, Omissions: r.Apply.Omissions}
	rule, _ := UnsharedFilter(r.servers, r.graph, r.primary, own, r.replaced.Apply)
	return rule == ""
}
