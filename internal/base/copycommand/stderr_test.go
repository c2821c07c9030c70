package copycommand

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestErrorOutputHasNoValues(t *testing.T) {
	t.Parallel()
	statement := "--------------\nINSERT INTO t VALUES\n" + strings.Repeat("('secret'),", maxLine/5) + "\n--------------\n\n"
	const cut = " [...] (any further output is omitted)"
	for text, want := range map[string]string{
		"loading\n" + statement + "ERROR 1062 (23000) at line 7: Duplicate entry 'secret\nsecret' for key 'k'\n": "loading\n\n" +
			"ERROR 1062 (23000) at line 7: Duplicate entry" + cut,
		statement + "ERROR 1114 (HY000) at line 7: The table 't' is full\nload failed": "ERROR 1114 (HY000) at line 7: " +
			"The table 't' is full\nload failed",
		"mariadb-dump: Error 1292: Truncated incorrect value: 'secret'": "mariadb-dump: Error 1292: Incorrect value" + cut,
		"mariadb-import: Error: 1062, Duplicate entry 'secret'":         "mariadb-import: Error: 1062, Duplicate entry" + cut,
		"ERROR 1062 at line 5 in file: 'a': Duplicate entry 'secret'":   "ERROR 1062 at line 5 in file: 'a': Duplicate entry" + cut,
		"ERROR 4151 (HY000): This account is locked\nunlock it":         "ERROR 4151 (HY000): This account is locked\nunlock it",
		"ERROR 2002 (HY000): Can't connect to server on 'db1' (115)\n":  "ERROR 2002 (HY000): Can't connect to server on 'db1' (115)",
	} {
		var o errorOutput
		_, err := io.Copy(&o, iotest.HalfReader(strings.NewReader(text)))
		require.NoError(t, err)
		require.Equal(t, want, o.end())
	}
}
