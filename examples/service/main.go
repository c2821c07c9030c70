// Command service is a program that embeds a monitor, runs a job on one instance at a time, and writes through the driver.
// Set the servers up with lockstepctl init and prepare, create the table runs (id SERIAL, instance TEXT), and run two or
// more instances:
//
//	DSN='app:secret@tcp(db1:3306,db2:3306,db3:3306)/shop' service lockstep.toml
package main

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/configfile"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return errors.New("usage: service lockstep.toml")
	}
	file, err := configfile.Load(args[0])
	if err != nil {
		return err
	}
	cluster := file.Clusters[0]
	m, err := monitor.New(cluster, monitor.WithSlog(slog.Default()))
	if err != nil {
		return err
	}
	election := leader.Config{Name: "runs", User: cluster.User, Password: cluster.Password, TLS: cluster.TLS, Slog: slog.Default()}
	for _, server := range cluster.Servers {
		election.Servers = append(election.Servers, leader.Server{Name: server.Name, Address: server.Address})
	}
	return serve(ctx, m, election, os.Getenv("DSN"))
}
