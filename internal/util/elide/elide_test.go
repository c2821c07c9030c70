package elide

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	rowEvent = "Could not execute Write_rows_v1 event on table a.t; "
	position = "; handler error HA_ERR_GENERIC; the event's master log b.000001, end_log_pos 9"
	worker   = "Worker 1 failed executing transaction 'ab:5' at source log b.1, end_log_pos 9; "
	onQuery  = "' on query. Default database: 'a'. Query: '"
	omitted  = "The message is omitted, because it can quote a row"
	seeLog   = " (full text in the server's error log)"
)

func TestApplierErrorKeepsWhatIsSafe(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		number        uint64
		message, want string
	}{
		{1062, worker + rowEvent + "Duplicate entry 'O'Neil\n' for key 't.mail', Error_code: 1062" + position,
			worker + rowEvent + "Duplicate entry [...] for key 't.mail', Error_code: 1062" + position},
		{1062, rowEvent + "Duplicate entry 'cut off", rowEvent + "Duplicate entry [...], Error_code: 1062"},
		{1062, "Error 'Duplicata du champ 'x' pour la clef 'k'" + onQuery + "INSERT INTO t\nVALUES ('x')'",
			"Duplicate entry [...]; statement: use `a`; INSERT INTO t VALUES [...], Error_code: 1062"},
		{1146, "Error 'Table 'a.t' doesn't exist" + onQuery + "UPDATE t SET pin=4711'",
			"Table 'a.t' doesn't exist; statement: use `a`; UPDATE t SET pin [...], Error_code: 1146"},
		{1526, rowEvent + "Table has no partition for value 4711, Error_code: 1526" + position,
			rowEvent + "Table has no partition for value [...], Error_code: 1526" + position},
		{1366, "Incorrect integer value: 'x' for column `a`.`t`.`c` at row 1",
			"Incorrect value [...] for column `a`.`t`.`c` at row 1, Error_code: 1366"},
		{1205, rowEvent + "Incorrect value: 'x', Error_code: 1292; Lock wait timeout exceeded, Error_code: 1205" + position,
			rowEvent + "Lock wait timeout exceeded, Error_code: 1205" + position},
		{1317, "Query partially completed on the master. Query: 'DELETE FROM t WHERE id=4711'",
			"Query partially completed on the master. [...], Error_code: 1317"},
		{3616, "Longitude 4711.0 is out of range", omitted + ", Error_code: 3616"},
		{0, "Query caused different errors: 4711", omitted + ", Error_code: 0"},
		{0, "Query caused different errors on master and slave.     Error on master: " +
			"message (format)='Duplicate entry '%-.192T' for key %d' error code=1062 ; " +
			"Error on slave: actual message='no error', error code=0. Default database: 'a'. Query: 'INSERT t VALUE (4711)'",
			"Query caused different errors on master and slave: error 1062 on the source, and 0 on the replica, Error_code: 0"},
	} {
		require.Equal(t, x.want+seeLog, ApplierError(x.number, x.message))
	}
}

func TestApplierErrorWithoutValuesIsUnchanged(t *testing.T) {
	t.Parallel()
	for number, message := range map[uint64]string{
		0:    "",
		3:    `Error writing file '/tmp/a b' (Errcode: 28 "No space left on device")`,
		1032: rowEvent + "Can't find record in 't', Error_code: 1032" + position,
		1146: "Error executing row event: 'Table 'a.t' doesn't exist'",
		1950: "An attempt was made to binlog GTID 0-1-11 which would create an out-of-order sequence number with existing GTID 0-2-11",
	} {
		require.Equal(t, message, ApplierError(number, message))
	}
}

func TestGuardKeepsItsReason(t *testing.T) {
	t.Parallel()
	const guard = "Variable 'sql_mode' can't be set to the value of 'it was written to since the save'"
	require.Equal(t, guard, ServerError(1231, guard))
	require.Equal(t, omitted, ServerError(1231, "Variable 'time_zone' can't be set to the value of 'secret'"))
}

func TestValueThatLooksLikeAMessage(t *testing.T) {
	t.Parallel()
	parts := []string{"'", "\n", "\"", "' for key '", ", Error_code: 1062; ", ", Error_code: 1146; ", onQuery, position, rowEvent}
	for _, part := range parts {
		value := "secret" + part + "secret"
		duplicate, insert := "Duplicate entry '"+value+"' for key 'k'", onQuery+"INSERT INTO t VALUES ('"+value+"')'"
		for _, x := range []struct {
			number  uint64
			message string
		}{
			{1062, rowEvent + duplicate + ", Error_code: 1062" + position},
			{1062, "Error '" + duplicate + insert},
			{1146, "Error 'Table 'a.t' doesn't exist" + insert},
			{1644, "Error '" + value + insert},
			{1001, "Error '" + value + insert},
			{2001, "Error '" + value + insert},
		} {
			require.NotContains(t, ApplierError(x.number, x.message), "secret", x.message)
		}
	}
}

func TestStatement(t *testing.T) {
	t.Parallel()
	for _, x := range [][2]string{
		{"rows of app.t2", "rows of app.t2"},
		{"use `a b`; /* user 7 */ INSERT INTO t VALUES (1,'x')", "use `a b`; INSERT INTO t VALUES [...]"},
		{"use `app`; set sql_auto_is_null=1; DROP EVENT `app`.`once`", "use `app`; DROP EVENT `app`.`once`"},
		{"set foreign_key_checks=1, unique_checks=1; UPDATE t SET pin=1", "UPDATE t SET pin [...]"},
		{"UPDATE t SET pin=1234", "UPDATE t SET pin [...]"},
		{`DELETE FROM t WHERE a LIKE "x"`, "DELETE FROM t WHERE a LIKE [...]"},
		{"INSERT t SELECT 0xAB", "INSERT t SELECT [...]"},
		{"/* cut off", "[...]"},
		{"/* user='a' */ /*!50003 CREATE*/ TABLE t /* xid=9 */", "TABLE t"},
		{"/*!50000 INSERT INTO t VALUES ('a */ secret') */", "[...]"},
		{"/**/ INSERT INTO t VALUES ('a */ secret')", "INSERT INTO t VALUES [...]"},
	} {
		require.Equal(t, x[1], Statement(x[0]))
	}
}
