package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// addFlags are the flags of server add.
type addFlags struct {
	changeFlags
	member  members.Member
	noVote  bool
	prepare prepareFlags
	// program installs the drop-in and restarts the server.
	program []string
	// given reports whether a flag is on the command line.
	given func(flag string) bool
	// seeded is set once this command has copied the data, which may have no tables.
	seeded bool
	// copying describes the copy once it has been checked, and replaced names the logins that it ends.
	copying, replaced string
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
			"PROGRAM installs the drop-in of a new server and restarts it, as with prepare.\n\n" +
			"If NAME is a member at another address, all monitors move to the new address. If NAME is a member\n" +
			"that was reinstalled and is empty, it is set up again.",
		Example: "  lockstepctl server add db4 --address db4.example.com:3306 --config lockstep.toml -u admin -p",
	}
	flags := cmd.Flags()
	f.given = flags.Changed
	flags.StringVar(&f.member.Address, "address", "", "`HOST:PORT` at which every monitor reaches the server")
	flags.StringVar(&f.member.PrivateAddress, "private-address", "", "`HOST:PORT` at which replicas reach it, if that differs")
	flags.StringVar(&f.member.Site, "site", "", "its site")
	flags.StringVar(&f.member.Promotion, "promotion", config.PromotionNeutral, "its promotion rule: prefer, neutral or must_not")
	flags.BoolVar(&f.member.Witness, "witness", false, "it stays empty, and only votes")
	flags.BoolVar(&f.noVote, "no-vote", false, "give it no vote")
	flags.StringSliceVar(&f.prepare.AccountHosts, "account-host", []string{"%"}, "host patterns of new accounts; must cover all monitors and servers")
	flags.StringVar(&f.prepare.dropIns, "drop-ins", "", "also write its drop-in to `DIR`/lockstep-NAME.cnf")
	f.prepare.login.addAccount(cmd, "administrator's account on the new server (default: the monitor's account, then that of ~/.my.cnf)")
	f.add(cmd, rebuildWaitTimeout)
	run := f.run(a, f.addServer)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		f.prepare.Timeout, f.prepare.Patience = a.timeout, defaultWaitTimeout
		if err := f.validate(); err != nil {
			return err
		}
		f.program = args[1:]
		return run(cmd, args)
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
	return cmp.Or(f.validateWitness(), f.prepare.validate())
}

func (f *addFlags) addServer(ctx context.Context, c *change, name string) error {
	f.member.Name = name
	f.prepare.Restart = c.a.restarter(f.program, c.Cluster().Name)
	current := listOf(c.Client)
	for _, m := range current.Servers {
		if m.Name != name && (strings.EqualFold(m.Name, name) || m.Address == f.member.Address) {
			return refusef("%s is a member at %s; choose another name and address, or remove it first", m.Name, m.Address)
		}
		if err := config.CheckSiteSpelling(f.member.Site, []string{m.Site}); err != nil && m.Name != name {
			return usagef("--site: %v; write it as for %s", err, m.Name)
		}
	}
	was, member := current.Find(name)
	if member && f.given("witness") && f.member.Witness != was.Witness {
		return refusef("%s is a member in another role; run lockstepctl server remove %[1]s first", name)
	}
	if member {
		if err := f.inherit(was); err != nil {
			return err
		}
		if was.Address != f.member.Address || was.PrivateAddress != f.member.PrivateAddress {
			return f.move(ctx, c, was)
		}
	}
	if lost, found := c.List.Value.LostAs(members.Member{Name: name}); found && !member {
		if lost.Address != f.member.Address {
			lost.PrivateAddress = "" // another host replaces it
		}
		if err := f.inherit(lost); err != nil {
			return err
		}
	}
	if f.member.Witness {
		return f.admitWitness(ctx, c, was)
	}
	return f.admit(ctx, c, was)
}

// admit sets a server up and has it join. was is its entry if it is a member already.
func (f *addFlags) admit(ctx context.Context, c *change, was members.Member) error {
	name := f.member.Name
	voter := was.Votes > 0 && c.List.Version > 0
	if voter {
		if s, err := c.Inspect(ctx, name); err == nil && len(s.Replication)+len(s.Replicas) > 0 {
			return c.done(name + " is a member already")
		}
	}
	if err := c.begin(ctx); err != nil {
		return err
	}
	attach := members.Attach // which also resumes a copy, or waits for one
	copying := func(s monitor.ServerView) bool {
		return s.Name == name && slices.Contains(s.State, topology.LabelRebuilding)
	}
	needsNoSource := name == c.view.Primary.Name || voter && was.Promotion == string(topology.MustNot) && c.answered(name) // a witness
	switch {
	case needsNoSource && was.Votes > 0:
		return c.done(name + " is a member already")
	case !slices.ContainsFunc(c.view.Servers, copying) || !c.answered(name) && was.Votes > 0:
		err := c.a.asAdmin(ctx, &f.prepare, func() (err error) {
			attach, err = f.setUp(ctx, c)
			return err
		})
		if err != nil {
			return err
		}
	}
	if c.a.dryRun {
		return c.preview(f.joinSteps(attach)...)
	}
	voter = slices.Contains(c.List.Value.Voters(), name) // setUp has removed a member that was reinstalled
	if err := c.request(ctx, members.Request{Action: members.Add, Server: f.member}); err != nil {
		return err
	}
	if m, _ := c.List.Value.Find(name); attach != members.Seed && (voter || !m.Added && m.State == "") {
		if attach != "" {
			c.a.warn("%s does not replicate; lockstepctl explain says whether it needs a rejoin or a rebuild", name)
		}
		return c.done(name + " is a member already")
	}
	return f.complete(ctx, c, attach, name+" was added")
}

// inherit keeps the settings of a member for which no flag is given.
func (f *addFlags) inherit(was members.Member) error {
	m := &f.member
	if !f.given("site") {
		m.Site = was.Site
	}
	if !f.given("promotion") {
		m.Promotion = was.Promotion
	}
	if !f.given("witness") {
		m.Witness = was.Witness
	}
	if err := f.validateWitness(); err != nil {
		return err
	}
	if f.given("private-address") {
		return nil
	}
	if m.PrivateAddress = was.PrivateAddress; m.PrivateAddress != "" && m.Address != was.Address {
		return usagef("replicas reach %s at %s; give that address or the new one as --private-address", was.Name, was.PrivateAddress)
	}
	return nil
}

// move gives a member other addresses. The primary monitor decides whether the server there is that member.
func (f *addFlags) move(ctx context.Context, c *change, was members.Member) error {
	if err := c.begin(ctx); err != nil {
		return err
	}
	found, err := c.Sight(ctx, f.member)
	if err != nil {
		return refusef("%s is a member at %s, and cannot move: %v. To replace it with a new server, run lockstepctl server remove %[1]s first",
			was.Name, was.Address, err)
	}
	if c.a.dryRun {
		return c.preview("move all monitors from " + describeMember(was) + " to " + describeMember(f.member))
	}
	if err := c.request(ctx, members.Request{Action: members.Move, Server: f.member, Found: found}); err != nil {
		return err
	}
	return f.complete(ctx, c, "", was.Name+" has moved to "+f.member.Address)
}

// complete waits until a listed server has joined, and prints the outcome.
func (f *addFlags) complete(ctx context.Context, c *change, attach members.Action, outcome string) error {
	name := f.member.Name
	if err := f.join(ctx, c, attach); err != nil {
		return notJoined(name, err)
	}
	if err := c.ExtendStamps(ctx); err != nil {
		c.a.warn("%v; run lockstepctl prepare --apply, so that other clusters leave %s alone", err, name)
	}
	if f.replaced != "" {
		c.a.warn("%s", f.replaced)
	}
	c.adviseProtection()
	return c.done(outcome)
}

// adviseProtection names what a cluster that began with two servers has to change to benefit from more.
func (c *change) adviseProtection() {
	l, cfg := listOf(c.Client), c.Cluster()
	withData := slices.DeleteFunc(slices.Clone(l.Servers), func(m members.Member) bool { return m.Witness })
	semiSync := slices.ContainsFunc(c.view.Servers, func(s monitor.ServerView) bool { return s.SemiSync != nil && s.SemiSync.Primary })
	if len(withData) >= 3 && !semiSync && !cfg.Operations.LeaveSemiSync {
		c.a.warn("replication is asynchronous, so a failover can lose the last commits; for lossless semi-sync, run " +
			"lockstepctl prepare --config FILE -u ADMIN -p --apply --drop-ins DIR, and install the drop-ins as it says")
	}
	if len(l.Voters()) >= 3 && cfg.Quorum == config.QuorumMajorityOfRunning {
		c.a.warn("majority_of_running lets both sides of a split network act; " +
			"remove quorum from every monitor's file, and restart the monitors")
	}
}

// thenRepeat follows a failure that repeating the command alone does not resolve.
const thenRepeat = ". When that is resolved, repeat the command"

// notJoined adds to an error what has become of the server.
func notJoined(name string, err error) error {
	if errors.Is(err, cmderr.ErrRefused) {
		err = fmt.Errorf("%w%s", err, thenRepeat)
	}
	return fmt.Errorf("%w. %s is a member without a vote; to give it up, run lockstepctl server remove %[2]s --config FILE", err, name)
}

// returning reports whether the list knows a server, under its name and address, as lost or joining. Only such a server
// may have transactions that the primary lacks, and only if it will be joining, which keeps readers and healing away.
func returning(l members.List, m members.Member) bool {
	known, listed := l.Find(m.Name)
	if !listed {
		known, _ = l.LostAs(m)
	}
	return m.Votes > 0 && known.Name == m.Name && known.Address == m.Address && (!listed || known.State == members.Joining)
}

// join has the new member made a replica, unless attach is empty, and waits for its vote.
func (f *addFlags) join(ctx context.Context, c *change, attach members.Action) error {
	name, status := f.member.Name, &c.Status.Value
	if m, _ := listOf(c.Client).Find(name); attach != "" && m.Votes == 0 {
		if err := c.request(ctx, members.Request{Action: attach, Server: f.member}); err != nil {
			return err
		}
		if err := c.await(ctx, func() bool { return status.Operation == "" }); err != nil {
			return err
		}
		if status.Failure != "" {
			return errors.New(status.Failure + thenRepeat)
		}
	}
	var m members.Member
	asked := status.Request
	err := c.await(ctx, func() bool {
		m, _ = listOf(c.Client).Find(name)
		return m.State != members.Joining || status.Request == asked && status.Failure != ""
	})
	if err == nil && m.State == members.Joining {
		return errors.New(status.Failure + thenRepeat)
	}
	if err == nil && (m.Name == "" || m.State == members.Leaving) {
		return errors.New(name + " has been removed meanwhile")
	}
	return err
}

// setUp checks the new server and changes its settings. It returns what makes it a replica; nothing if it is one.
func (f *addFlags) setUp(ctx context.Context, c *change) (attach members.Action, err error) {
	added := f.member
	added.Added = true
	cfg := c.Cluster().WithList(members.List{Version: 1, Servers: []members.Member{added}})
	cluster, err := prepare.NewCluster(cfg, f.prepare.Access)
	if err != nil {
		return "", err
	}
	n, err := cluster.GatherNewcomer(ctx)
	if err != nil {
		return "", err
	}
	if _, listed := c.List.Value.Find(n.Name); !listed {
		if err := c.CheckNewcomer(ctx, cfg.Servers[0], f.prepare.User, f.prepare.Password); err != nil {
			return "", refusef("%v. No server was changed", err)
		}
	}
	n.Empty = n.Empty && !f.seeded
	n.Returning = returning(c.List.Value, f.member)
	primary, err := c.Inspect(ctx, c.view.Primary.Name)
	if err != nil {
		return "", err
	}
	plan, err := prepare.NewJoinPlan(cfg, n, primary, c.others(n.Name, primary.Flavor), f.prepare.Options)
	if err != nil {
		return "", refusef("%v. No server was changed", err)
	}
	if err := f.checkSeed(ctx, c, cfg, n, plan); err != nil {
		return "", err
	}
	if restarted, err := f.startUp(ctx, c, cluster, n.Facts, plan); err != nil {
		return "", err
	} else if restarted {
		return f.setUp(ctx, c)
	}
	dropIn := plan.DropIns[0]
	switch {
	case n.Witness:
	case n.Empty:
		attach = members.Seed
	case len(n.Replication) == 0:
		attach = members.Attach
	}
	// A reinstalled member has lost what it had acknowledged and stored, so it must leave before the monitors can use it again.
	m, _ := listOf(c.Client).Find(n.Name)
	reinstalled := n.Empty && m.Votes > 0
	if c.a.dryRun {
		c.planned = setUpSteps(plan, n.Name, reinstalled)
		return attach, nil
	}
	if reinstalled {
		c.say(n.Name + " is empty: it is removed, and added again")
		if err := c.remove(ctx, n.Name); err != nil {
			return "", err
		}
	}
	if err := cluster.Apply(ctx, []prepare.Facts{n.Facts}, plan, func(s prepare.Step) { c.say(s.Server + ": " + s.Purpose) }); err != nil {
		return "", err
	}
	if attach == members.Seed && !monitorCopies(cfg.Operations) {
		return f.seed(ctx, c, cfg)
	}
	if !dropIn.Loaded {
		c.a.warn("add these lines to the my.cnf of %s, so that a restart keeps its settings:", n.Name)
		fmt.Fprint(c.a.stderr, dropIn.Text)
	}
	return attach, nil
}

// startUp refuses a server that cannot join as it runs, unless the program restarts it. The plan is outdated then.
func (f *addFlags) startUp(ctx context.Context, c *change, cluster *prepare.Cluster, s prepare.Facts, plan prepare.Plan) (bool, error) {
	if !c.a.dryRun {
		if err := f.prepare.writeDropIns(plan); err != nil {
			return false, err
		}
	}
	switch {
	case len(plan.Restarts) > 0:
		fmt.Fprint(c.a.stderr, plan.DropIns[0].Text)
		return false, refusef("%s needs a restart: add the lines above to its my.cnf, restart it and repeat the command", s.Name)
	case len(plan.Manual) > 0:
		return false, refusef("%s No server was changed", strings.Join(plan.Manual, " "))
	case c.a.dryRun || len(plan.Due()) == len(plan.Steps):
		return false, nil
	}
	f.prepare.Restart = nil
	return true, cluster.Apply(ctx, []prepare.Facts{s}, plan, func(s prepare.Step) { c.say(s.Server + ": " + s.Purpose) })
}

// others returns the identities of the members apart from one.
func (c *change) others(except string, flavor topology.Flavor) (out []topology.Server) {
	for _, s := range c.Cluster().Servers {
		i := slices.IndexFunc(c.view.Servers, func(v monitor.ServerView) bool { return v.Name == s.Name })
		if i < 0 || s.Name == except {
			continue
		}
		sv := topology.Server{Settings: topology.Settings{Name: s.Name, Address: s.Address, PrivateAddress: s.PrivateAddress}}
		if c.answered(s.Name) {
			sv.Evidence, sv.EverSeen, sv.ServerID, sv.Flavor = topology.Answered, true, c.view.Servers[i].ServerID, flavor
		}
		out = append(out, sv)
	}
	return out
}

// setUpSteps describe what setUp changes.
func setUpSteps(plan prepare.Plan, name string, reinstalled bool) (steps []string) {
	if reinstalled {
		steps = append(steps, "remove "+name+", because it is empty")
	}
	for _, s := range plan.Steps {
		steps = append(steps, s.Server+": "+s.Purpose)
	}
	return steps
}

// joinSteps describe what the primary monitor does with the server.
func (f *addFlags) joinSteps(attach members.Action) []string {
	steps := []string{"add " + describeMember(f.member) + " to all monitors, unless it is a member"}
	if attach == members.Seed {
		steps = append(steps, f.copying)
	}
	if attach != "" {
		steps = append(steps, "make it replicate from the primary")
	}
	if f.member.Votes > 0 {
		steps = append(steps, "give it a vote when it has caught up")
	}
	return steps
}
