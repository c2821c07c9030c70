package main

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// addAccount adds the flags for an account, for a command that finds its servers in another way.
func (l *loginFlags) addAccount(cmd *cobra.Command, userHelp string) {
	l.add(cmd, userHelp)
	for _, refused := range []string{"host", "port", "socket"} {
		cmd.Flags().Lookup(refused).Hidden = true
	}
}

// sendAs is send for a command that takes an administrator's login, which it keeps in cmd. Unless the command line has
// one, a login is looked for only if the monitor has no other way to copy. l is nil for other commands.
func (a *app) sendAs(ctx context.Context, c *apiclient.Client, cluster string, cmd *monitor.Command, l *loginFlags) (monitor.Reply, error) {
	if l == nil {
		return a.send(ctx, c, cluster, *cmd)
	}
	if cmp.Or(l.host, l.port, l.socket) != "" {
		return monitor.Reply{}, usagef("lockstepd connects to the servers: leave out --host, --port and --socket")
	}
	if cmd.Login == nil && l.namesAccount() {
		if err := a.addLogin(ctx, cmd, l); err != nil {
			return monitor.Reply{}, err
		}
	}
	reply, err := a.sendPatiently(ctx, c, cluster, *cmd)
	if cmd.Login == nil && refusedWith(err, "no_rebuild_method") {
		if err := a.addLogin(ctx, cmd, l); err != nil {
			return reply, err
		}
		if cmd.Login != nil {
			reply, err = a.sendPatiently(ctx, c, cluster, *cmd)
		}
	}
	return reply, a.printProblem(err)
}

// sendPatiently asks again while the monitor is waiting for a slow server.
func (a *app) sendPatiently(ctx context.Context, c *apiclient.Client, cluster string, cmd monitor.Command) (monitor.Reply, error) {
	const attempts = 4
	for attempt := 1; ; attempt++ {
		bounded, cancel := context.WithTimeout(ctx, a.timeout)
		reply, err := c.Command(bounded, cluster, cmd)
		if cancel(); attempt == attempts || !refusedWith(err, "too_early") {
			return reply, err
		}
		time.Sleep(pollPause)
	}
}

// addLogin takes the login from the command line, the option file or the terminal, if any of them has one.
func (a *app) addLogin(ctx context.Context, cmd *monitor.Command, l *loginFlags) error {
	if !l.complete() {
		if err := a.readOptions(ctx, l); err != nil {
			return err
		}
	}
	if _, stored := l.options["password"]; !l.namesAccount() && !stored && l.options["user"].Value == "" {
		if !a.asks {
			return nil
		}
		name, err := a.askLine(ctx, "The copy needs an administrator's account on the servers. User: ")
		if l.user = name; name == "" {
			return err
		}
	}
	user, password, err := a.account(ctx, l, true)
	cmd.Login = &operation.Login{User: user, Password: password.Reveal()}
	return err
}

func refusedWith(err error, code string) bool {
	p, ok := errors.AsType[*apiclient.Problem](err)
	return ok && slices.ContainsFunc(p.Refusals, func(r operation.Refusal) bool { return r.Code == code })
}
