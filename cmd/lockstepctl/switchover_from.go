package main

import (
	"bytes"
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
	run := &stoppingServer{a: a, c: c, cluster: cluster, command: command, flags: f}
	defer func() { a.warnIfAny(run.warning) }() // once, and as the journal's last line
	vacating := rolling.Vacating{
		Server: command.From, Limit: f.limit, View: run.view, Switchover: run.switchover,
		Report: func(line string) { _, _ = fmt.Fprintln(a.stderr, clean(line)) },
	}
	if f.dryRun {
		run.checkReach(ctx)
	}
	deadline := time.Now().Add(f.limit)
	needless, err := vacating.Run(ctx)
	switch {
	case f.dryRun && needless != "":
		err = run.checkAccess(ctx)
	case !f.dryRun && f.wait && run.started && err == nil:
		vacating.AwaitReplica(ctx, time.Until(deadline))
		if !run.paired {
			break
		}
		if reply := run.release(ctx, vacating, time.Until(deadline)); reply.Text != "" {
			vacating.Report(reply.Text)
		}
	case needless != "" && run.paired && run.primary != command.From:
		reply := run.release(ctx, vacating, time.Until(deadline)/2)
		if reply.Plan != nil { // it has become the primary since the view
			return a.showOperation(ctx, c, cluster, reply, f)
		}
		if reply.Text != "" {
			return a.printReply(reply)
		}
	case needless != "":
		run.warning = a.announceRestart(ctx, c, cluster, command.From).Warning
	}
	_, refused := errors.AsType[*apiclient.Problem](err)
	switch {
	case refused:
		return a.printProblem(err)
	case err != nil || needless == "":
		return errors.Join(err, a.write(run.document.String()))
	case run.started:
		return a.printReply(monitor.Reply{Text: needless})
	}
	return a.printReply(monitor.Reply{Text: needless + "; nothing was changed"})
}

// stoppingServer sends and shows the attempts of one switchFrom.
type stoppingServer struct {
	a       *app
	c       *apiclient.Client
	cluster string
	command monitor.Command
	flags   operationFlags
	started bool
	// paired is true if the server is one of a pair with semi-sync, and primary is the last primary that a view has shown.
	paired  bool
	primary string
	// warning is that of the last reply.
	warning string
	// document is the last attempt in JSON or YAML. A program expects one document, however many attempts there are.
	document bytes.Buffer
}

func (s *stoppingServer) view(ctx context.Context) (monitor.View, error) {
	v, err := rollingCluster{s.a, s.c, s.cluster}.View(ctx)
	if err == nil && v.Primary != nil {
		s.paired, s.primary = s.paired || rolling.InSemiSyncPair(v, s.command.From), v.Primary.Name
	}
	return v, err
}

// release has the primary of a pair go on without the server, which is its replica. The server stops even if that fails.
func (s *stoppingServer) release(ctx context.Context, vacating rolling.Vacating, limit time.Duration) (reply monitor.Reply) {
	s.command.Server = "" // a successor that was named is the primary by now
	err := vacating.Release(ctx, max(limit, announceLimit), func(ctx context.Context) (err error) {
		reply, err = s.send(ctx)
		return err
	})
	if err != nil {
		s.a.warn("commits may wait while %s is down, because the primary monitor has not taken the command: %v", s.command.From, err)
	}
	return reply
}

func (s *stoppingServer) switchover(ctx context.Context, limit time.Duration) error {
	reply, err := s.send(ctx)
	if err != nil {
		return err
	}
	shown := *s.a
	if s.document.Reset(); shown.output != formatTable {
		shown.stdout = &s.document
	}
	if reply.Plan == nil { // the monitor knew better than the view
		return shown.printReply(reply)
	}
	s.started, s.flags.limit = true, limit.Round(100*time.Millisecond)
	err = shown.showOperation(ctx, s.c, s.cluster, reply, s.flags)
	if end, ended := errors.AsType[*outcomeError](err); ended && end.Outcome != operation.Done && end.Outcome != operation.Cancelled {
		return cmderr.Mark(rolling.ErrFailed, err.Error())
	}
	return err
}

// checkReach warns of a stop hook that works only as long as certain monitors do not lead.
func (s *stoppingServer) checkReach(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.a.timeout)
	defer cancel()
	if warning := s.c.OutOfReach(ctx, s.cluster); warning != "" {
		_, _ = fmt.Fprintln(s.a.stderr, "lockstepctl: warning:", clean(warning))
	}
}

// checkAccess lets a dry run on a replica's host show whether the primary monitor would take the command.
func (s *stoppingServer) checkAccess(ctx context.Context) error {
	_, err := s.send(ctx)
	if p, answered := errors.AsType[*apiclient.Problem](err); answered && slices.Contains([]string{"invalid", "refused", "busy"}, p.Code) {
		return nil
	}
	return err
}

func (s *stoppingServer) send(ctx context.Context) (monitor.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, s.a.timeout)
	defer cancel()
	reply, err := s.c.Command(ctx, s.cluster, s.command)
	if err == nil {
		s.warning = reply.Warning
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
