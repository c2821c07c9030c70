package integration

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestSwapAlone(t *testing.T) {
	t.Parallel()
	for name, version := range map[string]string{"MariaDB": "", "MySQL": testdb.MySQL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := testdb.New(t, testdb.Options{Version: version})
			table := func(id string) statetable.Table { return statetable.Table{Schema: "lockstep", Cluster: "main", ID: id} }
			ours, theirs, unclaimed := table("a"), table("b"), table("")
			s.MustExec(t, ours.Create()...)
			for _, step := range []struct {
				what          string
				table         statetable.Table
				server        string
				read, version uint64
				want          string
			}{
				{"a missing row", unclaimed, "s1", 0, 1, `{"server":"s1"} 1`},
				{"a row that was missing when it was read", ours, "s2", 0, 1, `{"server":"s1"} 1`},
				{"the version that was read", ours, "", 1, 2, `{} 2`},
				{"a statement that arrives late", ours, "s2", 1, 2, `{} 2`},
				{"a stale version with a higher new one", ours, "s2", 1, 9, `{} 2`},
				{"a term's version", ours, "s2", 2, 1_800_000_000_000_000, `{"server":"s2"} 1800000000000000`},
				{"the row of another cluster", theirs, "t1", 0, 1, `{"server":"t1"} 1`},
				{"that row, now its own", theirs, "t2", 0, 1, `{"server":"t1"} 1`},
			} {
				s.MustExec(t, step.table.SwapAlone(statetable.Alone{Server: step.server}, step.read, step.version, "test"))
				got := s.MustQuery(t, "SELECT CONCAT(value, ' ', version) FROM ("+step.table.SelectAlone()+") r WHERE age IS NULL")
				require.Equal(suite.Safety(t), step.want, got, step.what)
			}
			require.Equal(t, "0", s.MustQuery(t, "SELECT COUNT(*) FROM ("+ours.SelectAlone()+") r"))
		})
	}
}
