package undo

import (
	"fmt"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// FLUSH TABLES makes InnoDB load the statistics of the empty table, as a restart does.
func staleStatistics(r *rig) {
	tables := map[string]string{
		"list":       "a INT, id INT, v INT NOT NULL DEFAULT 0, PRIMARY KEY (id, a), KEY (v)",
		"conditions": "a DECIMAL(5), id INT, v INT, PRIMARY KEY (a, id)",
		"unique":     "a INT, id INT NOT NULL, UNIQUE `k``` (id), KEY (a)",
	}
	if !r.mysql {
		tables["only the key"] = "id INT, a INT, PRIMARY KEY (a, id), KEY (id)"
	}
	for name, columns := range tables {
		r.run(name, func(r *rig) {
			r.create("CREATE TABLE o ("+columns+") STATS_AUTO_RECALC=0", "ANALYZE TABLE o")
			defer r.rejoin()
			r.exec(r.former, "SET @@"+r.pick("max_recursive_iterations", "cte_max_recursion_depth")+"=1000000",
				fmt.Sprintf("INSERT INTO o (a,id) WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i+1 FROM n WHERE i<%d)"+
					" SELECT 7, i FROM n", 4*listRows), "FLUSH LOCAL TABLES o")
			reversal := r.prepare()
			scanned := func() (sum int) {
				for _, counter := range []string{"Handler_read_next", "Handler_read_rnd_next"} {
					var n int
					require.NoError(r, r.former.Root().QueryRow("SHOW GLOBAL STATUS LIKE '"+counter+"'").Scan(new(string), &n))
					sum += n
				}
				return sum
			}
			first := scanned()
			before := scanned()
			require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
			require.Less(r, scanned()-before-(before-first), listRows)
			require.Empty(suite.Safety(r), r.dump(r.former))
		})
	}
}

func renamedIndex(r *rig) {
	r.create("CREATE TABLE o (id INT NOT NULL, v INT, UNIQUE k (id))", "INSERT INTO o VALUES (1,1)")
	r.exec(r.former, "DELETE FROM o")
	reversal := r.prepare()
	require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
	r.rejoin()
	r.tamper("ALTER TABLE o RENAME INDEX k TO other")
	require.NoError(r, r.compare(reversal))
	r.tamper("UPDATE o SET v=2")
	require.ErrorAs(suite.Safety(r), r.compare(reversal), new(*Mismatch))
}
