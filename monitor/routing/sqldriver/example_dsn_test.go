package sqldriver_test

import (
	"context"
	"database/sql"
	"errors"
	"log"

	"github.com/go-sql-driver/mysql"

	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

// On a laptop or in CI, only the DSN differs from that of the cluster.
func Example_singleServer() {
	db, err := sql.Open("lockstep", "app:secret@tcp(127.0.0.1:3306)/shop?lockstepSingle=true")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	db.SetMaxOpenConns(20)
	db.SetMaxIdleConns(20)

	err = db.PingContext(context.Background())
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok {
		log.Println("the server refuses the login with error", refusal.Number)
	} else if err != nil {
		log.Println(err)
	}
}
