package serverlist

import (
	"context"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// Remove has the primary monitor take a server out of the list that Read has found.
func (c *Client) Remove(ctx context.Context, name string, o Options) (*Outcome, error) {
	_, lost := c.List.Value.LostAs(members.Member{Name: name})
	if _, ok := c.Members().Find(name); !ok && !lost {
		return nil, fmt.Errorf("%s is no member; see lockstepctl server list", name)
	}
	removal := &change{Client: c, Options: o}
	if err := removal.begin(ctx); err != nil {
		return nil, err
	}
	if o.DryRun {
		return removal.previewRemoval(name)
	}
	if err := removal.remove(ctx, name); err != nil {
		return nil, err
	}
	if c.List.Version == 0 {
		return nil, fmt.Errorf("%s is in %s, but the primary monitor does not have it; nothing was changed", name, o.ConfigPath)
	}
	if !removal.answered(name) && !lost {
		o.Report.Warn("%s did not answer, so its replication could not be ended. Before it rejoins the network, make it read-only "+
			"and run STOP REPLICA and RESET REPLICA ALL there", name)
	}
	return removal.done(name + " was removed"), nil
}

func (c *change) previewRemoval(name string) (*Outcome, error) {
	l := c.Members().Without(name)
	return c.preview(members.Request{Action: members.Remove, Server: members.Member{Name: name}},
		"drain "+name+", take its vote away if it has one, and end its replication",
		fmt.Sprintf("remove it from all monitors, which leaves servers: %d, votes: %d", len(l.Servers), len(l.Voters())))
}
