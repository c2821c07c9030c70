package leader_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
)

// Run a job on one instance at a time. Run returns when the job does.
func Example() {
	db, err := fakedb.Start(fakedb.Options{}) // stands in for your servers
	if err != nil {
		log.Fatal(err)
	}
	defer db.Stop()

	e, err := leader.New(leader.Config{
		Name: "invoices", User: "app", Password: "secret", Servers: []leader.Server{{Address: db.Addr()}},
		Interval: 100 * time.Millisecond, Timeout: 500 * time.Millisecond,
	})
	if err != nil {
		log.Fatal(err)
	}
	err = e.Run(context.Background(), func(ctx context.Context) error {
		fmt.Println("sending invoices") // pass ctx to everything that must stop with the leadership
		return ctx.Err()
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: sending invoices
}
