package publish

import (
	"cmp"
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// lookupWait is how long a name server may delay the publication of a primary. The next call gets a later answer.
const lookupWait = 200 * time.Millisecond

// lookUpHost asks names, or the resolver of the process if that is nil.
func lookUpHost(ctx context.Context, names *dialer.Resolver, host string) (addresses []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	ips, err := cmp.Or(names, dialer.System).Resolve(ctx, host)
	for _, ip := range ips {
		addresses = append(addresses, ip.String())
	}
	return addresses, err
}
