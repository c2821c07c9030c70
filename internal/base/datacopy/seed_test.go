package datacopy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestSeedIsTheDonorAtItsPosition(t *testing.T) {
	t.Parallel()
	p := newPair(t, "")
	// A former replica keeps its gtid_slave_pos through RESET MASTER. The labels are read through temporary tables.
	answer(t, p.Donor, "SET GLOBAL gtid_slave_pos='0-99-5000'", "RESET MASTER", "USE app",
		"CREATE TABLE t (e ENUM('?') DEFAULT '?', f FLOAT NOT NULL DEFAULT 1.2345678)")
	want := p.donor.MustQuery(t, "SELECT @@gtid_binlog_pos")
	p.Progress = func(phase string, _ float64, _ string) {
		if phase == "dump" {
			p.donor.MustExec(t, "INSERT INTO app.t () VALUES ()")
		}
	}
	position, err := Seed(t.Context(), p.Job)
	require.NoError(suite.Safety(t), err)
	require.Empty(suite.Safety(t), answer(t, p.Target, "SELECT * FROM app.t"), "the rows are later than the position")
	const read = "SELECT DISTINCT f+0e0 FROM app.t"
	require.Equal(suite.Safety(t), answer(t, p.Donor, read), answer(t, p.Target, "INSERT INTO app.t () VALUES ()", read))
	require.Equal(suite.Safety(t), want, position)
}

func TestSeedOverwritesNoData(t *testing.T) {
	t.Parallel()
	p := newPair(t, "")
	for name, tc := range map[string][2]string{
		"a table among the system's": {"CREATE TABLE mysql.mine SELECT 1", "DROP TABLE IF EXISTS mysql.mine"},
		"in use since an interrupted copy": {"CREATE DATABASE " + UnfinishedSchema + "; CREATE DATABASE own; CREATE TABLE " +
			"own.mine SELECT 1",
			"DROP DATABASE IF EXISTS own; DROP DATABASE IF EXISTS " + UnfinishedSchema},
	} {
		answer(t, p.Target, tc[0])
		_, err := Seed(t.Context(), p.Job)
		require.ErrorContains(suite.Safety(t), err, "`mine`", name)
		answer(t, p.Target, tc[1])
	}

	answer(t, p.Target, "CREATE DATABASE "+UnfinishedSchema, "SET GLOBAL read_only=1")
	d, err := NewDump(t.Context(), p.Job)
	require.NoError(t, err)
	defer d.Close()
	require.NoError(suite.Safety(t), d.Replace(t.Context()))
	require.NotContains(suite.Safety(t), answer(t, p.Target, "SHOW DATABASES"), []string{UnfinishedSchema})
}
