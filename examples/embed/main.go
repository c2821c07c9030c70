// Command embed is a complete monitor within a program: it replaces a failed primary, and prints what happens.
// Set the servers up with lockstepctl init and prepare, and run it on two or more hosts, beside lockstepd or in its place:
//
//	embed s1=10.0.0.1:3306 s2=10.0.0.2:3306 s3=10.0.0.3:3306
//
// The variables CLUSTER_ID, CLUSTER_KEY, MONITOR_PASSWORD and REPLICATION_PASSWORD hold what init has generated.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/events"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run returns when ctx has ended and the locks are released, so that another monitor takes over at once.
func run(ctx context.Context, servers []string) error {
	cfg := monitor.RecommendedConfig("salvage")
	cfg.ClusterID, cfg.ClusterKey = os.Getenv("CLUSTER_ID"), os.Getenv("CLUSTER_KEY")
	cfg.User, cfg.Password = "lockstep", os.Getenv("MONITOR_PASSWORD")
	cfg.Policy.ReplicationUser, cfg.Policy.ReplicationPassword = "lockstep_repl", os.Getenv("REPLICATION_PASSWORD")
	for _, server := range servers {
		name, address, _ := strings.Cut(server, "=")
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{Name: name, Address: address})
	}
	logger := zerolog.New(os.Stderr).Level(zerolog.InfoLevel).With().Timestamp().Logger()
	m, err := monitor.New(cfg, monitor.WithLogger(logger))
	if err != nil {
		return err
	}
	go events.Follow(ctx, m, func(e events.Event) { fmt.Println(e.Name, e.Server) })
	return m.Run(ctx)
}
