// Program uses only the driver.
package main

import (
	"database/sql"
	"log"

	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

func main() {
	db, err := sql.Open("lockstep", "app@tcp(db1,db2,db3)/app")
	if err != nil {
		log.Fatal(err)
	}
	log.Print(db.Ping())
}
