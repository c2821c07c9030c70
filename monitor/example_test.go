package monitor_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Embed a monitor and wait until it publishes a primary.
func ExampleMonitor_Watch() {
	cluster := monitortest.NewCluster(3) // stands in for your servers
	defer cluster.Close()

	m, err := monitor.New(cluster.MonitorConfig(), monitor.WithDialer(cluster.Dial))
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

// Move the primary to another server.
func ExampleMonitor_Command() {
	cluster := monitortest.NewCluster(3) // stands in for your servers
	defer cluster.Close()

	cfg := cluster.MonitorConfig()
	cfg.Quorum, cfg.Timeout = election.None, monitor.DefaultTimeout // the only monitor, which need not wait for others
	m, err := monitor.New(cfg, monitor.WithDialer(cluster.Dial))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	go func() { _ = m.Run(ctx) }()
	if _, err := m.WaitPrimary(ctx); err != nil {
		log.Fatal(err)
	}

	for _, server := range []string{"db1", "db3"} {
		// Among several monitors, only the primary monitor accepts commands.
		reply, err := m.Command(ctx, monitor.Command{Action: monitor.ActSwitchover, Server: server})
		switch refused, isRefusal := errors.AsType[*operation.RefusedError](err); {
		case isRefusal:
			fmt.Println(server, "is refused:", refused.Refusals[0].Code)
		case err != nil:
			log.Fatal(err)
		default:
			record, _ := m.WaitOperation(ctx, reply.ID)
			fmt.Println("the switchover to", server, "is", record.Outcome)
		}
	}
	// Output:
	// db1 is refused: is_primary
	// the switchover to db3 is done
}
