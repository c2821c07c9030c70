package undo

import (
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// The rows differ only in what a careless comparison overlooks, and each exists twice.
const twins = "CREATE TABLE o (u INT UNIQUE, s VARCHAR(9) COLLATE utf8mb4_general_ci DEFAULT 'a', f FLOAT DEFAULT 1, d DOUBLE DEFAULT 0, b BLOB, j JSON, g POINT, KEY (s)); " +
	"INSERT INTO o (s) VALUES ('a'),('A'),('a '),('ä'),(''),(NULL); INSERT INTO o (f) VALUES (1.0000001),(NULL); INSERT INTO o (d) VALUES (-0e0),(5e-324); " +
	"INSERT INTO o (b) VALUES (''),(X'00'),(REPEAT('x',999)),(CONCAT(REPEAT('x',998),'X')); INSERT INTO o (j) VALUES ('1'),('1.0'),('null'); " +
	"INSERT INTO o (g) VALUES (POINT(1,1)),(POINT(1,2)); INSERT INTO o SELECT * FROM o; INSERT INTO o (u) VALUES (1)"

func withoutKey(r *rig) {
	for name, work := range map[string]string{
		"inserts": "INSERT INTO o SELECT * FROM o WHERE u IS NULL",
		"deletes": "DELETE FROM o LIMIT 25",
		"updates": "UPDATE o SET s='A' LIMIT 25; UPDATE o SET j='2', d=0; UPDATE o SET u=2 WHERE u=1",
	} {
		r.run(name, func(r *rig) {
			r.create(statements(twins)...)
			original := r.dump(r.former)
			r.exec(r.former, statements(work)...)
			reversal := r.prepare()
			require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
			require.Equal(suite.Safety(r), original, r.dump(r.former))
			r.rejoin()
			require.NoError(suite.Safety(r), r.compare(reversal))
		})
	}
	const work = "INSERT INTO o (j) VALUES ('1'); INSERT INTO o (u) VALUES (2)"
	for _, change := range []string{"DELETE FROM o WHERE j IS NOT NULL", "UPDATE o SET j='2' WHERE j IS NOT NULL", "UPDATE o SET s='A' WHERE u=2", "UPDATE o SET j='2' WHERE u=2"} {
		r.run("before the undo "+change, func(r *rig) {
			r.create(statements(twins)...)
			defer r.rejoin()
			r.exec(r.former, statements(work)...)
			reversal := r.prepare()
			r.tamper(change)
			before := r.dump(r.former)
			var mismatch *Mismatch
			require.ErrorAs(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)), &mismatch)
			require.Equal(suite.Safety(r), before, r.dump(r.former))
		})
	}
	for _, change := range []string{"DELETE FROM o WHERE CAST(j AS CHAR)='1' LIMIT 1", "INSERT INTO o (j) VALUES ('1'),('1')", "UPDATE o SET j='2' WHERE j IS NOT NULL"} {
		r.run("after the undo "+change, func(r *rig) {
			r.create(statements(twins)...)
			r.exec(r.former, statements(work)...)
			reversal := r.prepare()
			require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
			r.rejoin()
			r.tamper(change)
			var mismatch *Mismatch
			require.ErrorAs(suite.Safety(r), r.compare(reversal), &mismatch)
		})
	}
}

// A locking read would wait for the open transaction, and meanwhile hold up all other writers of the table.
func largeTableWithoutKey(r *rig) {
	r.create(statements(largeWithoutKey)...)
	r.exec(r.former, "INSERT INTO o VALUES (1)")
	reversal := r.prepare()
	require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
	r.rejoin()
	require.NoError(suite.Safety(r), r.compare(reversal))

	writer, err := r.primary.Root().BeginTx(r.ctx(), nil)
	require.NoError(r, err)
	defer func() { require.NoError(r, writer.Rollback()) }()
	_, err = writer.Exec("INSERT INTO d.o VALUES (77)")
	require.NoError(r, err)
	r.tamper("INSERT INTO o VALUES (1)")
	var mismatch *Mismatch
	require.ErrorAs(suite.Safety(r), r.compare(reversal), &mismatch)
}
