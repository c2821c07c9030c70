package leader_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
)

// A follower asks who leads, and takes over when the leader shuts down.
func ExampleElector_Status() {
	cluster := monitortest.NewCluster(3) // stands in for your servers
	defer cluster.Close()

	start := func(identity string) (e *leader.Elector, shutDown func()) {
		cfg := cluster.LeaderConfig("invoices")
		cfg.Identity = identity
		e, err := leader.New(cfg)
		if err != nil {
			log.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background()) // in production: signal.NotifyContext
		var running sync.WaitGroup
		running.Go(func() {
			if err := e.Run(ctx, func(ctx context.Context) error { <-ctx.Done(); return nil }); err != nil {
				log.Print(err)
			}
		})
		return e, func() { cancel(); running.Wait() } // Run hands over before it returns
	}
	await := func(e *leader.Elector, identity string) {
		for ; ; time.Sleep(10 * time.Millisecond) {
			switch s := e.Status(); s.Leader {
			case identity:
				fmt.Printf("leader %s, leading %v\n", s.Leader, s.Leading)
				return
			case "": // an election is under way, or too few servers answer
			case leader.Unnamed:
				log.Print("the leader is too far from the servers to say who it is")
			}
		}
	}

	first, stopFirst := start("web-1:8080")
	await(first, "web-1:8080")
	second, stopSecond := start("web-2:8080")
	defer stopSecond()
	await(second, "web-1:8080")
	stopFirst()
	await(second, "web-2:8080")
	// Output:
	// leader web-1:8080, leading true
	// leader web-1:8080, leading false
	// leader web-2:8080, leading true
}

// Connect with a dialer of your own, and log with log/slog.
func ExampleConfig() {
	cluster := monitortest.NewCluster(3) // stands in for your servers
	defer cluster.Close()

	cfg := cluster.LeaderConfig("invoices")
	cfg.Dial = cluster.Dial // in production: the DialContext of a tunnel, for example
	cfg.Slog = slog.New(slog.NewTextHandler(os.Stderr, nil))
	e, err := leader.New(cfg)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(e.Run(context.Background(), func(context.Context) error { return nil }))
	// Output: <nil>
}
