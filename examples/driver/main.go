// Command driver sends a query to the current primary.
package main

import (
	"context"
	"database/sql"
	"log"

	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

func main() {
	db, err := sql.Open("lockstep", "app:secret@tcp(db1:3306,db2:3306,db3:3306)/shop")
	if err != nil {
		log.Fatal(err)
	}
	db.SetMaxIdleConns(20) // your usual concurrency; with the default of 2, each burst logs in again
	var host string
	err = db.QueryRowContext(context.Background(), "SELECT @@hostname").Scan(&host)
	log.Println(host, err)
}
