package monitortest_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"time"

	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
	_ "github.com/lockstep-ha/lockstep/monitor/routing/sqldriver"
)

// Crash the primary, and see the monitor replace it and rejoin it.
func Example() {
	c := monitortest.NewCluster(3)
	defer c.Close()
	m := c.StartMonitor()
	await := func(wanted func(monitor.View) bool) (v monitor.View) {
		ctx, stop := context.WithTimeout(context.Background(), time.Minute)
		defer stop()
		m.Watch(ctx, func(latest monitor.View) {
			if wanted(latest) {
				v = latest
				stop()
			}
		})
		return v
	}

	c.Crash("db1")
	v := await(func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != "db1" })
	successor := v.Primary.Name // db2 or db3

	c.Resume("db1")
	v = await(func(v monitor.View) bool { return v.Servers[0].Source != "" })
	fmt.Println("db1 replicates from its successor:", v.Servers[0].Source == successor)
	// Output: db1 replicates from its successor: true
}

// Give the configuration and the dialer to a program that runs its own monitor.
func ExampleCluster_MonitorConfig() {
	c := monitortest.NewCluster(3)
	defer c.Close()

	m, err := monitor.New(c.MonitorConfig(), monitor.WithDialer(c.Dial))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	go func() { _ = m.Run(ctx) }()

	primary, err := m.WaitPrimary(ctx)
	fmt.Println(primary.Name, err)
	// Output: db1 <nil>
}

// A leader must stop its work when it loses most of the servers.
func ExampleCluster_LeaderConfig() {
	c := monitortest.NewCluster(3)
	defer c.Close()

	e, err := leader.New(c.LeaderConfig("invoices"))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	err = e.Run(ctx, func(leading context.Context) error {
		defer stop()
		c.Freeze("db1")
		c.Freeze("db2")
		<-leading.Done()
		fmt.Println(context.Cause(leading))
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: leadership was lost
}

// Write through the driver. The servers store no rows, but they count the transactions.
func ExampleCluster_DSN() {
	c := monitortest.NewCluster(3)
	defer c.Close()
	c.StartMonitor()

	db, err := sql.Open("lockstep", c.DSN())
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	for db.PingContext(ctx) != nil && ctx.Err() == nil { // a busy machine can miss the cluster's short timeout
		time.Sleep(50 * time.Millisecond)
	}

	var id int
	err = db.QueryRowContext(ctx, "SELECT @@server_id").Scan(&id)
	fmt.Println("server", id, err)
	_, err = db.ExecContext(ctx, "INSERT INTO orders (item) VALUES (?)", "anvil")
	fmt.Println("transactions", c.Transactions("db1"), err)
	// Output:
	// server 1 <nil>
	// transactions 1 <nil>
}
