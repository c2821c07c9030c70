package main

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/serverlist"
)

// addFlags are the flags of server add.
type addFlags struct {
	changeFlags
	member  serverlist.Candidate
	noVote  bool
	prepare prepareFlags
}

func serverAddCommand(a *app) *cobra.Command {
	var f addFlags
	cmd := &cobra.Command{
		Use:   "add NAME --address HOST:PORT [flags] [-- PROGRAM [ARG...]]",
		Short: "Add a server, change a member's address, or set a member up again",
		Args:  thenProgram(1),
		Long: "Check a server and set it up as prepare would, and add it to all monitors without a vote. An empty\n" +
			"server gets a copy of the data (docs/operate/rebuild.md); any other must be a replica already, or able to\n" +
			"rejoin. It gets its vote when it has caught up. It is safe to interrupt and repeat.\n\n" +
			"PROGRAM installs the drop-in of a new server and restarts it, as with prepare. It is not run for a\n" +
			"server that has a replication channel already.\n\n" +
			"If NAME is a member at another address, all monitors move to the new address. If NAME is a member\n" +
			"that was reinstalled and is empty, it is set up again.",
		Example: "  lockstepctl server add db4 --address db4.example.com:3306 --config lockstep.toml -u admin -p",
	}
	flags := cmd.Flags()
	flags.StringVar(&f.member.Address, "address", "", "`HOST:PORT` at which every monitor reaches the server")
	flags.StringVar(&f.member.PrivateAddress, "private-address", "", "`HOST:PORT` at which replicas reach it, if that differs")
	flags.StringVar(&f.member.Site, "site", "", "its site")
	flags.StringVar(&f.member.Promotion, "promotion", config.PromotionNeutral, "its promotion rule: prefer, neutral or must_not")
	flags.BoolVar(&f.member.Witness, "witness", false, "it stays empty, and only votes")
	flags.BoolVar(&f.noVote, "no-vote", false, "give it no vote")
	flags.BoolVar(&f.member.Drain, "drain", false, "give it no readers, without a warning in status, until lockstepctl drain clear")
	flags.StringSliceVar(&f.prepare.AccountHosts, "account-host", []string{"%"}, "host patterns of new accounts; must cover all monitors and servers")
	flags.StringVar(&f.prepare.dropIns, "drop-ins", "", "also write its drop-in to `DIR`/lockstep-NAME.cnf")
	f.prepare.login.addAccount(cmd, "administrator's account on the new server (default: the monitor's account, then that of ~/.my.cnf)")
	f.add(cmd, rebuildWaitTimeout)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		f.prepare.Timeout, f.prepare.Patience = a.timeout, defaultWaitTimeout
		f.prepare.AddHosts = flags.Changed("account-host")
		given := &f.member.Given
		given.Site, given.Promotion = flags.Changed("site"), flags.Changed("promotion")
		given.Witness, given.PrivateAddress = flags.Changed("witness"), flags.Changed("private-address")
		if err := f.validate(); err != nil {
			return err
		}
		f.member.Name = args[0]
		list, options, err := f.open(a, cmd, args[0])
		if err != nil {
			return err
		}
		f.prepare.Restart = a.restarter(args[1:], list.Cluster().Name)
		return a.printChange(list.Add(cmd.Context(), f.member, f.installer(a), options))
	}
	return cmd
}

func (f *addFlags) validate() (err error) {
	m, l := &f.member, &f.prepare.login
	if m.Address == "" || l.host+l.port+l.socket != "" {
		return usagef("give the new server as --address HOST:PORT")
	}
	if m.Address, err = config.TCPAddress(m.Address); err != nil {
		return usagef("--address: %v", err)
	}
	if m.PrivateAddress != "" {
		if m.PrivateAddress, err = config.TCPAddress(m.PrivateAddress); err != nil {
			return usagef("--private-address: %v", err)
		}
	}
	if err := config.CheckValue("promotion", m.Promotion); err != nil {
		return usagef("--promotion: %v", err)
	}
	if err := config.CheckValue("site", m.Site); err != nil && m.Site != "" {
		return usagef("--site: %v", err)
	}
	if m.Votes = 1; f.noVote {
		m.Votes = 0
	}
	return cmp.Or(m.CheckRole(), f.prepare.validate())
}

func (f *addFlags) installer(a *app) serverlist.Installer {
	return serverlist.Installer{
		Options: f.prepare.Options, SaveDropIns: f.prepare.writeDropIns,
		AsAdmin: func(ctx context.Context, do func(prepare.Access) error) error {
			return a.asAdmin(ctx, &f.prepare, func() error { return do(f.prepare.Access) })
		},
	}
}
