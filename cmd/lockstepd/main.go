// Command lockstepd monitors replication clusters in step with other instances
// of itself and tells over HTTP which server is the primary of each.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/lockstep-ha/lockstep/internal/app/buildinfo"
)

// version is set by the linker.
var version = buildinfo.Unknown

func main() {
	version = buildinfo.Version(version)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, logOutput())
	stop()
	os.Exit(code)
}
