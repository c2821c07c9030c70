package sqldriver_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"

	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

// List all servers in the DSN, in any order. Statements go to the primary.
// For a test without servers, see Cluster.DSN in package monitortest.
func Example() {
	db, err := sql.Open("lockstep", "app:secret@tcp(db1:3306,db2:3306,db3:3306)/shop")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	db.SetMaxIdleConns(20) // your usual concurrency; with the default of 2, each burst logs in again

	var id int
	err = db.QueryRowContext(context.Background(), "SELECT @@server_id").Scan(&id)
	fmt.Println(id, err)
}
