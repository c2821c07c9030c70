package monitor_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
)

// Wait at the start of a program until there is a server to write to.
func ExampleMonitor_WaitPrimary() {
	c := monitortest.NewCluster(3)
	defer c.Close()

	// These servers are in memory, so only the cluster's dialer reaches them.
	m, err := monitor.New(c.MonitorConfig(), monitor.WithDialer(c.Dial))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	go func() { _ = m.Run(ctx) }()

	primary, err := m.WaitPrimary(ctx)
	if err != nil {
		log.Fatal(err) // the error gives the reason, such as a wrong password
	}
	fmt.Println(primary.Name)
	// Output: db1
}

// Start a switchover, and wait for its outcome.
func ExampleMonitor_WaitOperation() {
	c := monitortest.NewCluster(3)
	defer c.Close()
	m := c.StartMonitor()
	ctx := context.Background()

	reply, err := m.Command(ctx, monitor.Command{Action: monitor.ActSwitchover, Server: "db2"})
	if err != nil {
		log.Fatal(err) // the switchover was refused
	}
	record, err := m.WaitOperation(ctx, reply.ID)
	if err != nil {
		log.Fatal(err) // the switchover has not succeeded
	}
	fmt.Println(record.From, "to", record.To+":", record.Outcome)
	// Output: db1 to db2: done
}

// Send the monitor's warnings and errors to the program's log.
func ExampleWithSlog() {
	c := monitortest.NewCluster(3)
	defer c.Close()

	logger := slog.New(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	m := c.StartMonitor(monitor.WithSlog(logger))
	fmt.Println(m.Ready())
	// Output: true
}
