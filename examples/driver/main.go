// Command driver sends a query to the current primary.
package main

import (
	"context"
	"database/sql"
	"log"

	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

func main() {
	db, err := sql.Open("lockstep", "app:secret@/shop?lockstepURL=https://db1:8990,https://db2:8990,https://db3:8990"+
		"&lockstepCA=ca.pem&lockstepTokenFile=read.token")
	if err != nil {
		log.Fatal(err)
	}
	db.SetMaxIdleConns(20) // your usual concurrency; with the default of 2, each burst logs in again
	var host string
	err = db.QueryRowContext(context.Background(), "SELECT @@hostname").Scan(&host)
	log.Println(host, err)
}
