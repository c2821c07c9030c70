package events_test

import (
	"context"
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/events"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
)

// React to a change of the primary. Follow returns by itself when the monitor has stopped.
func ExampleFollow() {
	cluster := monitortest.NewCluster(3) // stands in for your servers
	defer cluster.Close()

	m, err := monitor.New(cluster.MonitorConfig(), monitor.WithDialer(cluster.Dial))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	go func() {
		if err := m.Run(ctx); err != nil {
			log.Fatal(err)
		}
	}()

	events.Follow(context.Background(), m, func(e events.Event) {
		if e.Name == events.PrimaryFound || e.Name == events.PrimaryChanged {
			fmt.Println(e.Name, e.Server)
			stop()
		}
	})
	// Output: primary_found db1
}

// Make events from views that a test has written, without a monitor.
func ExampleDeriver() {
	var d events.Deriver
	for _, view := range []monitor.View{
		{Tick: 1, Primary: &monitor.Endpoint{Name: "db1"}},
		{Tick: 2, Primary: &monitor.Endpoint{Name: "db2"}},
	} {
		for _, e := range d.Next(view, nil) {
			fmt.Println(e.Name, e.Server)
		}
	}
	// Output:
	// primary_found db1
	// primary_changed db2
}

// Check the name of an event that a user has configured.
func ExampleNames() {
	fmt.Println(slices.Contains(events.Names(), "failover_done"))
	// Output: true
}
