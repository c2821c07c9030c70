package lockstep_test

import (
	"context"
	"log"
	"log/slog"
	"os"
	"os/signal"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/configfile"
)

// This program is a complete monitor. Run it on several hosts, beside lockstepd or in its place.
func Example() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		log.Print(err)
	}
}

func run(ctx context.Context) error {
	file, err := configfile.Load("lockstep.toml")
	if err != nil {
		return err
	}
	m, err := monitor.New(file.Clusters[0], monitor.WithSlog(slog.Default()))
	if err != nil {
		return err
	}
	return m.Run(ctx) // meanwhile, m.WaitPrimary(ctx) returns the server to write to
}
