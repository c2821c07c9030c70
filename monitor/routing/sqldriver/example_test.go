package sqldriver_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/monitortest"
	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

// List all servers in the DSN, in any order. Statements go to the primary.
func Example() {
	cluster := monitortest.NewCluster(3) // stands in for your servers
	defer cluster.Close()
	cluster.StartMonitor() // stands in for lockstepd

	// In production: "app:secret@tcp(db1:3306,db2:3306,db3:3306)/shop"
	db, err := sql.Open("lockstep", cluster.DSN())
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	db.SetMaxIdleConns(20) // your usual concurrency; with the default of 2, each burst logs in again
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	for db.PingContext(ctx) != nil && ctx.Err() == nil { // a busy machine can miss the cluster's short timeout
		time.Sleep(50 * time.Millisecond)
	}

	var id int
	err = db.QueryRowContext(ctx, "SELECT @@server_id").Scan(&id)
	fmt.Println(id, err)
	// Output: 1 <nil>
}
