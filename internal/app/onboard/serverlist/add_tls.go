package serverlist

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/topology"
)

// checkAsSource reads the members' channels only for a server that has failed the test of its TLS.
func (c *change) checkAsSource(ctx context.Context, n *prepare.Newcomer) error {
	if n.AcceptsTLS {
		return nil
	}
	var members []topology.Server
	for _, s := range c.Cluster().Servers {
		if s.Name == n.Name || s.Witness || !c.answered(s.Name) {
			continue
		}
		member, err := c.Inspect(ctx, s.Name)
		if err == nil { // a member that this host cannot reach does not keep a server from being added
			members = append(members, member.Server)
		}
	}
	return n.CheckAsSource(members)
}
