package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/rolling"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// switchFrom runs a switchover that names the server which is about to stop.
func (a *app) switchFrom(ctx context.Context, c *apiclient.Client, command monitor.Command, f operationFlags) error {
	cluster, err := a.clusterWith(ctx, c, command.From)
	if err != nil {
		return err
	}
	unchanged := "; nothing was changed"
	needless, err := rolling.Vacating{
		Server: command.From, Limit: f.limit, View: rollingCluster{a, c, cluster}.View,
		Report: func(line string) { _, _ = fmt.Fprintln(a.stderr, clean(line)) },
		Switchover: func(ctx context.Context, limit time.Duration) error {
			reply, err := a.sendFrom(ctx, c, cluster, command)
			if err != nil {
				return err
			}
			if reply.Plan == nil { // the monitor knew better than the view
				return a.printReply(reply)
			}
			f.limit = limit.Round(100 * time.Millisecond)
			unchanged, err = "", a.showOperation(ctx, c, cluster, reply, f)
			if end, ended := errors.AsType[*outcomeError](err); ended && end.Outcome != operation.Done && end.Outcome != operation.Cancelled {
				return cmderr.Mark(rolling.ErrFailed, err.Error())
			}
			return err
		},
	}.Run(ctx)
	if needless != "" {
		return a.printReply(monitor.Reply{Text: needless + unchanged})
	}
	return a.printProblem(err)
}

// sendFrom gives an ordinary switchover to a daemon that is too old to take the server. The view has just shown it as the primary.
func (a *app) sendFrom(ctx context.Context, c *apiclient.Client, cluster string, command monitor.Command) (monitor.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	reply, err := c.Command(ctx, cluster, command)
	if p, answered := errors.AsType[*apiclient.Problem](err); answered && p.Code == "invalid" {
		if v, unseen := c.Cluster(ctx, cluster); unseen != nil || v.Primary == nil || v.Primary.Name != command.From {
			return reply, err
		}
		command.From = ""
		return c.Command(ctx, cluster, command)
	}
	return reply, err
}

// clusterWith returns the cluster of --cluster, or else the only one that has a server. A stop hook names only its server.
func (a *app) clusterWith(ctx context.Context, c *apiclient.Client, server string) (string, error) {
	if a.cluster != "" {
		return a.cluster, nil
	}
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	all, err := c.Clusters(ctx)
	if err != nil {
		return "", err
	}
	having := slices.DeleteFunc(slices.Clone(all), func(v monitor.View) bool {
		return !slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == server })
	})
	if len(having) == 0 {
		return onlyCluster(all)
	}
	return onlyCluster(having)
}
