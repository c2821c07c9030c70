package watch

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// firstLookupWait covers one dead name server.
const firstLookupWait = 6 * time.Second

// awaitFirstLookups keeps the first tick from reporting servers as down because a lookup takes longer than a probe.
func awaitFirstLookups(ctx context.Context, servers []backend.Server) {
	var addresses []string
	for i := range servers {
		if servers[i].Dial == nil {
			addresses = append(addresses, servers[i].Address)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, firstLookupWait)
	defer cancel()
	dialer.System.AwaitMajority(ctx, addresses)
}
