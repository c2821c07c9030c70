// Command driver sends a query to the current primary. For one server without Lockstep, run it with
// -dsn 'app:secret@tcp(127.0.0.1:3306)/shop?lockstepSingle=true'.
package main

import (
	"context"
	"database/sql"
	"flag"
	"log"

	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

func main() {
	dsn := flag.String("dsn", "app:secret@tcp(db1:3306,db2:3306,db3:3306)/shop", "account, servers and database")
	flag.Parse()
	db, err := sql.Open("lockstep", *dsn)
	if err != nil {
		log.Fatal(err)
	}
	var host string
	err = db.QueryRowContext(context.Background(), "SELECT @@hostname").Scan(&host)
	log.Println(host, err)
}
