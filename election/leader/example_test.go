package leader_test

import (
	"context"
	"fmt"
	"log"

	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
)

// Run a job on one instance at a time. Run returns when the job does.
func Example() {
	cluster := monitortest.NewCluster(3) // stands in for your servers
	defer cluster.Close()

	// In production: leader.Config{Name: "invoices", User: "app", Password: password, Servers: servers}
	e, err := leader.New(cluster.LeaderConfig("invoices"))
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
