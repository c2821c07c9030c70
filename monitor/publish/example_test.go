package publish_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
	"github.com/lockstep-ha/lockstep/monitor/publish"
)

// React to the events that lockstepd passes to its hooks.
func ExampleFollow() {
	cluster := monitortest.NewCluster(3) // stands in for your servers
	defer cluster.Close()

	m, err := monitor.New(cluster.MonitorConfig(), monitor.WithDialer(cluster.Dial))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	go publish.Follow(ctx, m, zerolog.Nop(), func(e publish.Event) {
		if e.Name == publish.PrimaryFound || e.Name == publish.PrimaryChanged {
			fmt.Println(e.Name, e.Server)
			stop()
		}
	})
	if err := m.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: primary_found db1
}
