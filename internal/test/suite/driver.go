package suite

import "github.com/go-sql-driver/mysql"

// Tests break connections on purpose. The driver's "unexpected EOF" lines would bury their failures.
func init() {
	_ = mysql.SetLogger(&mysql.NopLogger{}) // it rejects only nil
}
