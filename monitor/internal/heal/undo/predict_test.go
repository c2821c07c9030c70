package undo

import (
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// predictable has a type, a value, and a value that is easily taken for it.
var predictable = [][3]string{
	{"TINYINT", "-1", "127"}, {"MEDIUMINT UNSIGNED ZEROFILL", "16777215", "65535"},
	{"BIGINT UNSIGNED", "18446744073709551615", "18446744073709551614"},
	{"FLOAT", "0.1", "0.10000001"}, {"DOUBLE", "0.3e0", "0.1e0+0.2e0"}, {"DECIMAL(30,10)", "-0.5", "0.5"}, {"BIT(9)", "256", "1"},
	{"ENUM('a','b')", "'b'", "'a'"}, {"SET('a','b')", "'a,b'", "'b'"}, {"DATE", "'2020-00-00'", "'0000-00-00'"},
	{"TIME(3)", "'-0:0:0.01'", "'0:0:0.01'"}, {"TIME(2)", "'1:2:3'", "'1:2:3.01'"},
	{"DATETIME(6)", "'2020-01-01 0:0:0.1'", "'2020-01-01 0:0:0.000001'"},
	{"TIMESTAMP", "'2020-01-01 0:0:10'", "'2020-01-01 0:0:1'"}, {"TIMESTAMP(3)", "'2020-01-01'", "'2020-01-01 0:0:0.001'"},
	{"CHAR(100) CHARACTER SET utf8mb4", "'ä'", "'a'"}, {"VARCHAR(9) CHARACTER SET latin1", "'ä '", "'ä'"}, {"BINARY(4)", "'a'", "'a '"},
	{"BLOB", "''", "NULL"}, {"TEXT", "NULL", "''"},
}

// A row of the usual types is checked without being overwritten, and no less exactly.
func predictedRows(r *rig) {
	var columns, values []string
	for i, p := range predictable {
		columns, values = append(columns, "c"+strconv.Itoa(i)+" "+p[0]+" NULL"), append(values, p[1])
	}
	r.create("CREATE TABLE o (id INT PRIMARY KEY, " + strings.Join(columns, ",") + ")")
	defer r.rejoin()
	r.exec(r.former, "INSERT INTO o VALUES (1,"+strings.Join(values, ",")+")")
	reversal := r.prepare()
	for i, p := range predictable {
		set := "UPDATE o SET c" + strconv.Itoa(i) + "="
		r.tamper(set + p[2])
		require.ErrorAs(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)), new(*Mismatch), p)
		r.tamper(set + p[1])
	}
	replays := func() (n int) {
		require.NoError(r, r.former.Root().QueryRow("SHOW GLOBAL STATUS LIKE 'Com_binlog'").Scan(new(string), &n))
		return n
	}
	before := replays()
	require.NoError(suite.Safety(r), reversal.Apply(r.ctx(), r.login(r.former)))
	require.Equal(r, 2, replays()-before, "the format description and the reversal")
	require.Empty(suite.Safety(r), r.dump(r.former))
}
