package undo

import (
	"fmt"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// The comparison would take a row that an IN list misses on both servers for a match.
func (r *rig) requireListsFindWhatConditionsFind(reversal *Reversal) {
	s, err := open(r.ctx(), r.login(r.former))
	require.NoError(r, err)
	defer s.close()
	file, err := reversal.open()
	require.NoError(r, err)
	defer file.Close()
	for _, t := range reversal.tables {
		lists := newFinder(t.definition, func(i int) field { return fieldOf(t.saved.layout, i) })
		conditions := *lists
		conditions.listed = false
		cells, err := t.touchedKeys(file)
		require.NoError(r, err)
		read := func(f *finder) []digest {
			keys := make([]key, len(cells))
			for i := range cells {
				keys[i], err = f.keyFrom(cells[i])
				require.NoError(r, err)
			}
			digests, err := s.readAll(t.definition, f, keys)
			require.NoError(r, err)
			return digests
		}
		if lists.listed {
			require.Equal(suite.Safety(r), read(&conditions), read(lists), t.saved.name)
		}
	}
}

// A difference is found in any batch, and only its row is locked on the primary.
func compositeKey(r *rig) {
	const last = 2*listRows + 1
	r.create("CREATE TABLE o (s VARCHAR(9) COLLATE utf8mb4_general_ci, n BIGINT UNSIGNED, b BINARY(2), v INT, PRIMARY KEY (b, s, n))",
		"SET @@"+r.pick("max_recursive_iterations", "cte_max_recursion_depth")+"=1000000",
		fmt.Sprintf("INSERT INTO o WITH RECURSIVE n AS (SELECT 0 AS i UNION ALL SELECT i+1 FROM n WHERE i<%d)"+
			" SELECT 'a', ~i, 'b', i FROM n", last))
	r.exec(r.former, "UPDATE o SET s='A' WHERE v>0")
	reversal := r.prepare()
	require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
	r.requireListsFindWhatConditionsFind(reversal)
	r.rejoin()
	require.NoError(suite.Safety(r), r.compare(reversal))

	writer, err := r.primary.Root().BeginTx(r.ctx(), nil)
	require.NoError(r, err)
	defer func() { require.NoError(r, writer.Rollback()) }()
	_, err = writer.Exec("UPDATE d.o SET v=-1 WHERE b=X'6200' AND s='a' AND n=~0")
	require.NoError(r, err)
	for _, row := range []int{1, listRows, last} {
		for _, set := range []string{"s='A'", "s='ä'", "v=NULL"} {
			r.tamper(fmt.Sprintf("UPDATE o SET %s WHERE n=~%d", set, row))
			require.ErrorAs(suite.Safety(r), r.compare(reversal), new(*Mismatch), "%s in row %d", set, row)
			r.tamper(fmt.Sprintf("UPDATE o SET s='a', v=%d WHERE n=~%[1]d", row))
		}
	}
}

// A full batch of these keys would exceed the packet.
func longKeys(r *rig) {
	r.create("CREATE TABLE o (k VARBINARY(1500) PRIMARY KEY, v INT)",
		fmt.Sprintf("INSERT INTO o WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i+1 FROM n WHERE i<%d)"+
			" SELECT LPAD(i,1500,'0'), 0 FROM n", listRows))
	r.exec(r.former, "UPDATE o SET v=1", "SET GLOBAL max_allowed_packet=1048576")
	defer r.former.MustExec(r, "SET GLOBAL max_allowed_packet=DEFAULT")
	reversal := r.prepare()
	require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
	r.rejoin()
	require.NoError(r, r.compare(reversal))
	r.tamper("UPDATE o SET v=1 ORDER BY k LIMIT 1")
	require.ErrorAs(suite.Safety(r), r.compare(reversal), new(*Mismatch))
}
