package topology

import (
	"slices"
	"strings"
)

// FilterBeyond returns one of the rules by which a server may lack rows that a server with the other rules keeps. It returns ""
// only if the others certainly leave out at least as much. Both are lists such as Replication.Filters or ApplySettings.Omissions.
//
// Options for databases never stand in for options for tables, because they judge a statement by its default database.
func FilterBeyond(rules, others []string) string {
	if slices.Equal(rules, others) {
		return ""
	}
	for _, rule := range rules {
		if !filterSet(rules).coveredBy(others, rule) {
			return rule
		}
	}
	return ""
}

const (
	doDB            = "replicate_do_db"
	ignoreDB        = "replicate_ignore_db"
	rewriteDB       = "replicate_rewrite_db"
	doDomains       = "replicate_do_domain_ids"
	ignoreDomains   = "replicate_ignore_domain_ids"
	ignoreServers   = "replicate_ignore_server_ids"
	doTable         = "replicate_do_table"
	ignoreTable     = "replicate_ignore_table"
	wildDoTable     = "replicate_wild_do_table"
	wildIgnoreTable = "replicate_wild_ignore_table"
)

// filterSet are the option=list rules of one server.
type filterSet []string

// coveredBy reports whether o leaves out all that one rule of f leaves out.
func (f filterSet) coveredBy(o filterSet, rule string) bool {
	switch option, _, _ := strings.Cut(rule, "="); option {
	case doDB, ignoreDB:
		return f.keepsNamesOf(o, doDB, ignoreDB) && every(f.renamedBy(o), f.keepsName(doDB, ignoreDB))
	case doDomains, ignoreDomains:
		return f.keepsNamesOf(o, doDomains, ignoreDomains)
	case ignoreServers:
		return f.keepsNamesOf(o, "", ignoreServers)
	case doTable, wildDoTable:
		own := f.tables(doTable, wildDoTable)
		return o.selectsTables() && every(slices.Concat(o.tables(doTable, wildDoTable), f.tablesRenamedBy(o)), own.include)
	case ignoreTable, wildIgnoreTable:
		return every(f.tables(option), f.ignoredBy(o, option))
	}
	return slices.Contains(o, rule)
}

func (f filterSet) items(option string) (items []string) {
	for _, rule := range f {
		if list, found := strings.CutPrefix(rule, option+"="); found {
			if strings.HasSuffix(option, "_ids") {
				list = strings.ReplaceAll(list, " ", "")
			}
			items = append(items, strings.Split(list, ",")...)
		}
	}
	return items
}

// keepsName follows the servers, which disregard an ignore list beside a do list.
func (f filterSet) keepsName(do, ignore string) func(name string) bool {
	if selected := f.items(do); len(selected) > 0 {
		return among(selected)
	}
	ignored := f.items(ignore)
	return func(name string) bool {
		return !slices.ContainsFunc(ignored, func(item string) bool { return strings.EqualFold(item, name) })
	}
}

// keepsNamesOf reports whether f keeps each database or ID that o keeps.
func (f filterSet) keepsNamesOf(o filterSet, do, ignore string) bool {
	if selected := o.items(do); len(selected) > 0 {
		return every(selected, f.keepsName(do, ignore))
	}
	return len(f.items(do)) == 0 && every(f.items(ignore), among(o.items(ignore)))
}

// renamedBy lists the databases that may escape the filters of o, because it renames them first and f does not.
func (f filterSet) renamedBy(o filterSet) (names []string) {
	if slices.Equal(f.items(rewriteDB), o.items(rewriteDB)) {
		return nil
	}
	for _, item := range o.items(rewriteDB) { // MariaDB shows a->b, and MySQL (a,b)
		if from, _, found := strings.Cut(item, "->"); found || strings.HasPrefix(item, "(") {
			names = append(names, strings.TrimPrefix(from, "("))
		}
	}
	return names
}

func (f filterSet) tablesRenamedBy(o filterSet) (all tablePatterns) {
	for _, db := range f.renamedBy(o) {
		all = append(all, append(tablePattern(db+"."), anyText))
	}
	return all
}

func (f filterSet) selectsTables() bool { return len(f.items(doTable))+len(f.items(wildDoTable)) > 0 }

func (f filterSet) tables(options ...string) (all tablePatterns) {
	for _, option := range options {
		for _, item := range f.items(option) {
			all = append(all, parseTablePattern(item, option == wildDoTable || option == wildIgnoreTable))
		}
	}
	slices.SortFunc(all, slices.Compare)
	return all
}

// ignoredBy reports whether o leaves out the tables that f ignores through p. On a server, the first match decides, in the order
// do_table, ignore_table, wild_do_table, wild_ignore_table. A table without a match is kept unless there is a do list.
func (f filterSet) ignoredBy(o filterSet, option string) func(p tablePattern) bool {
	spared := f.tables(doTable)
	if option == wildIgnoreTable {
		spared = f.tables(doTable, wildDoTable)
	}
	unspared := func(all tablePatterns) tablePatterns { return slices.DeleteFunc(all, spared.include) }
	taken, takenWild := unspared(slices.Concat(f.tablesRenamedBy(o), o.tables(doTable))), unspared(o.tables(wildDoTable))
	ignored, ignoredWild, selects := o.tables(ignoreTable), o.tables(wildIgnoreTable), o.selectsTables()
	return func(p tablePattern) bool {
		switch {
		case slices.ContainsFunc(taken, p.mayOverlap):
			return false
		case ignored.include(p):
			return true
		case slices.ContainsFunc(takenWild, p.mayOverlap):
			return false
		}
		return selects || ignoredWild.include(p)
	}
}

// among sorts the names, because a list can have thousands and is compared in every tick.
func among(names []string) func(name string) bool {
	slices.Sort(names)
	return func(name string) bool {
		_, found := slices.BinarySearch(names, name)
		return found
	}
}

func every[T any](all []T, holds func(T) bool) bool {
	return !slices.ContainsFunc(all, func(x T) bool { return !holds(x) })
}
