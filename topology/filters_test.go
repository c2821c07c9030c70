package topology

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChannelFilters(t *testing.T) {
	t.Parallel()
	for _, x := range [][3]string{
		{"Replicate_Ignore_Domain_Ids", "7", "replicate_ignore_domain_ids=7"},
		{"Replicate_Do_Domain_Ids", "0", "replicate_do_domain_ids=0"},
		{"Replicate_Ignore_Server_Ids", "9", "replicate_ignore_server_ids=9"},
		{"Replicate_Rewrite_DB", "b->c,a->b", "replicate_rewrite_db=b->c,a->b"},
		{"Replicate_Do_Table", "d.z,d.a", "replicate_do_table=d.a,d.z"},
		{"Skip_Counter", "2", "sql_slave_skip_counter=2"},
		{"Skip_Counter", "0", ""},
	} {
		var r Replication
		r.ReadFilters(func(column string) string { return map[string]string{x[0]: x[1]}[column] })
		require.Equal(t, x[2], strings.Join(r.Filters, " "))
		require.Equal(t, x[2] != "", r.Filtered)
	}
}

func TestApplySettings(t *testing.T) {
	t.Parallel()
	require.Equal(t, ApplySettings{Known: true, BinlogFilterUnknown: true}, ParseApplySettings(map[string]string{"default_storage_engine": "InnoDB",
		"replicate_events_marked_for_skip": "replicate", "slave_skip_errors": "OFF", "slave_type_conversions": "ALL_NON_LOSSY"}))
	require.Equal(t,
		ApplySettings{Known: true, Omissions: []string{"replicate_events_marked_for_skip=FILTER_ON_MASTER"}, Tolerances: []string{"replica_skip_errors=1062"}},
		ParseApplySettings(map[string]string{"replicate_events_marked_for_skip": "FILTER_ON_MASTER", "replica_skip_errors": "1062", BinlogDoDB: ""}))
}

func TestUnusablePassword(t *testing.T) {
	t.Parallel()
	for flavor, longest := range map[Flavor]int{MariaDB: 96, MySQL: 32} {
		require.Zero(t, UnusablePassword(flavor, strings.Repeat("x", longest)))
		require.Zero(t, UnusablePassword(flavor, "grün €"))
		for _, password := range []string{strings.Repeat("x", longest+1), "xxx\nxxx", "xxx\xfc", "xxx\U0001F511"} {
			f := UnusablePassword(flavor, password)
			require.Equal(t, "replication_password", f.Code)
			require.NotContains(t, f.String(), "xxx")
		}
	}
}
