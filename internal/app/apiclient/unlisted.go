package apiclient

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
)

const choosingTheDaemon = " (docs/reference/commands.md#choosing-the-daemon)"

// listRemedy says how commands can reach a daemon that they have missed.
func (c *Client) listRemedy() string {
	if len(c.others) > 0 {
		return "Make sure that " + c.listedIn + " lists every lockstepd, and that each answers there" + choosingTheDaemon
	}
	return "To make commands work from every host, give each lockstepd an [http] listen address with allow_remote, TLS and tokens, " +
		"and list all of them in " + c.listedIn + choosingTheDaemon
}

// withRemedy completes the refusal of a secondary, which names the primary monitor if it knows one.
func (c *Client) withRemedy(ctx context.Context, cluster string, declined error) error {
	views, _ := c.views(ctx, cluster) // without any, the list is the likeliest cause
	leaderless := len(views) > 0
	for _, v := range views {
		if m := v.what.Monitor; m.Role == election.Settling {
			return fmt.Errorf("%w; repeat the command in %s, or after lockstepctl wait primary-monitor", declined,
				time.Duration(m.SettlesInMS/1000+1)*time.Second)
		}
		leaderless = leaderless && v.what.Monitor.Role == election.Secondary && !slices.ContainsFunc(v.what.Servers, locked)
	}
	switch {
	case leaderless:
		return fmt.Errorf("%w; no monitor has a majority: lockstepctl explain says why", declined)
	case len(c.others) == 0:
		return fmt.Errorf("%w. Run the command on that monitor's host. %s", declined, c.listRemedy())
	}
	return fmt.Errorf("%w. %s", declined, c.listRemedy())
}

func locked(s monitor.ServerView) bool { return s.LockOwner != nil || s.PrimaryLockOwner != nil }

// OutOfReach warns of the live monitors that can become the primary monitor and do not answer this client; "" for none.
func (c *Client) OutOfReach(ctx context.Context, cluster string) string {
	views, err := c.views(ctx, cluster)
	if err != nil {
		return ""
	}
	var missed []string
	for _, peer := range c.best(views).Monitors {
		answers := func(v said[monitor.View]) bool { return v.what.Monitor.Name == peer.Name }
		if peer.Announced && !peer.Self && !peer.Passive && !slices.ContainsFunc(views, answers) {
			missed = append(missed, peer.Name+" (on the host "+peer.Host+")")
		}
	}
	if len(missed) == 0 {
		return ""
	}
	return "this command fails whenever " + strings.Join(missed, " or ") + " is the primary monitor. " + c.listRemedy()
}
