package monitor_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// Embed a monitor and wait until it publishes a primary.
func ExampleMonitor_Watch() {
	db, err := fakedb.Start(fakedb.Options{}) // stands in for your servers
	if err != nil {
		log.Fatal(err)
	}
	defer db.Stop()

	m, err := monitor.New(monitor.Config{
		User: "lockstep", Password: "secret", Servers: []monitor.ServerConfig{{Name: "db1", Address: db.Addr()}},
	})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	go m.Watch(ctx, func(v monitor.View) {
		if v.Primary != nil && ctx.Err() == nil {
			fmt.Println("write to", v.Primary.Name)
			stop()
		}
	})
	if err := m.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: write to db1
}
