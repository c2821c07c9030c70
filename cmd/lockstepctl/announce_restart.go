package main

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/monitor"
)

// announceLimit is how long a stopping host waits for a primary monitor that does not answer.
const announceLimit = 2 * time.Second

// announceRestart tells the primary monitor of a server that stops without a switchover. A failure costs at most a needless alarm.
func (a *app) announceRestart(ctx context.Context, c *apiclient.Client, cluster, server string) monitor.Reply {
	ctx, cancel := context.WithTimeout(ctx, announceLimit)
	defer cancel()
	reply, err := c.Command(ctx, cluster, monitor.Command{Action: monitor.ActAnnounceRestart, Server: server})
	if err != nil {
		_, _ = fmt.Fprintln(a.stderr, clean("note: the restart could not be announced, so it may raise an alarm: "+err.Error()))
	}
	return reply
}
