package topology

import (
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func rulesOf(text string) (rules []string) {
	for rule := range strings.SplitSeq(text, ";") {
		if rule != "" {
			rules = append(rules, "replicate_"+rule)
		}
	}
	return rules
}

func TestWiderFilters(t *testing.T) {
	t.Parallel()
	for _, pair := range [][2]string{
		{"", "ignore_db=a"},
		{"ignore_db=a", "ignore_db=a,b"},
		{"ignore_db=a", "do_db=b"},
		{"ignore_db=a", "ignore_db=a;ignore_table=b.t"},
		{"ignore_db=a", "ignore_db=a;rewrite_db=(b,c)"},
		{"do_db=a,b", "do_db=a"},
		{"ignore_domain_ids=7", "ignore_domain_ids= 7,5"},
		{"ignore_server_ids=7", "ignore_server_ids=7,8"},
		{"ignore_table=a.t_1", `wild_ignore_table=a.t\_%`},
		{"wild_ignore_table=a.t%", "wild_ignore_table=a.%"},
		{"wild_ignore_table=app_tmp.%", "wild_do_table=app_main.%;wild_ignore_table=app_tmp.%"},
		{"wild_ignore_table=%.tmp%", "do_table=a.t;wild_ignore_table=%.tmp%"},
		{"wild_do_table=a.%", "do_table=a.t"},
		{"ignore_table=a.t;wild_do_table=a.%", "ignore_table=a.t,a.u;wild_do_table=a.%"},
	} {
		require.Empty(t, FilterBeyond(rulesOf(pair[0]), rulesOf(pair[1])), pair)
		require.NotEmpty(t, FilterBeyond(rulesOf(pair[1]), rulesOf(pair[0])), pair)
	}
}

func TestFiltersThatEachKeepOtherRows(t *testing.T) {
	t.Parallel()
	for _, pair := range [][2]string{
		{"ignore_db=a", "ignore_db=b"},
		{"ignore_db=a", "ignore_db=A"},
		{"ignore_db=a", "do_db=a;ignore_db=a"},
		{"ignore_db=a", "wild_ignore_table=a.%"},
		{"ignore_db=a", "ignore_db=a;rewrite_db=a->b"},
		{"ignore_table=a.t", "ignore_table=a.t;rewrite_db=(a,b)"},
		{"wild_ignore_table=a.%", "do_table=A.t;wild_ignore_table=a.%"},
		{"wild_ignore_table=%.t", "wild_do_table=a.%;wild_ignore_table=%.t"},
	} {
		require.NotEmpty(t, FilterBeyond(rulesOf(pair[0]), rulesOf(pair[1])), pair)
		require.NotEmpty(t, FilterBeyond(rulesOf(pair[1]), rulesOf(pair[0])), pair)
	}
}

// applies evaluates filters for one row, as the servers' manuals describe it.
func applies(f filterSet, db, table string) bool {
	glob := strings.NewReplacer("%", "*", "_", "?")
	has := func(option, name string) bool {
		return slices.ContainsFunc(f.items(option), func(item string) bool {
			matched, _ := path.Match(glob.Replace(item), name)
			return matched
		})
	}
	if !has(doDB, db) && (len(f.items(doDB)) > 0 || has(ignoreDB, db)) {
		return false
	}
	for i, option := range []string{doTable, ignoreTable, wildDoTable, wildIgnoreTable} {
		if has(option, db+"."+table) {
			return i%2 == 0
		}
	}
	return !f.selectsTables()
}

func TestCoveredFilterLacksNoRow(t *testing.T) {
	t.Parallel()
	dbs, tables, patterns := []string{"a", "b", "ab"}, []string{"a.t", "a.u", "b.t"}, []string{"a.%", "a%.t", "%.t", "_.u", "b.t%", "%.%u"}
	values := map[string][]string{
		doDB: dbs, ignoreDB: dbs, doTable: tables, ignoreTable: tables, wildDoTable: patterns, wildIgnoreTable: patterns,
	}
	random := rand.New(rand.NewPCG(1, 1))
	draw := func() []string {
		return filterRules(func(column string) string {
			list := slices.Clone(values[strings.ToLower(column)])
			return strings.Join(slices.DeleteFunc(list, func(string) bool { return random.IntN(7) > 0 }), ",")
		})
	}
	for range 20000 {
		own, other := draw(), draw()
		require.Empty(t, FilterBeyond(own, append(slices.Clone(own), ignoreServers+"=9")), "a filter covers itself")
		if FilterBeyond(own, other) != "" {
			continue
		}
		for name := range strings.FieldsSeq("a.t a.u a.tu a.x b.t b.u b.tu b.x ab.t ab.u ab.x c.t c.u c.x") {
			db, table, _ := strings.Cut(name, ".")
			require.False(t, applies(other, db, table) && !applies(own, db, table), "%v lacks %s, unlike %v", own, name, other)
		}
	}
}

// TestLongFiltersAreParsedOnce counts allocations, because a monitor compares the filters in every tick.
func TestLongFiltersAreParsedOnce(t *testing.T) {
	const n = 300
	var names []string
	for i := range n {
		names = append(names, "app.t"+strconv.Itoa(1000+i))
	}
	for _, option := range []string{ignoreTable, wildIgnoreTable} {
		all, fewer := []string{option + "=" + strings.Join(names, ",")}, []string{option + "=" + strings.Join(names[:n-1], ",")}
		require.Less(t, testing.AllocsPerRun(1, func() {
			require.NotEmpty(t, FilterBeyond(all, fewer))
			require.Empty(t, FilterBeyond(fewer, all))
		}), 100.0*n)
	}
}
