package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/base/copymethod"
	"github.com/lockstep-ha/lockstep/internal/base/datacopy"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// monitorCopies reports whether the monitors can fill an empty server without an administrator's login.
func monitorCopies(o config.Operations) bool { return len(o.RebuildCommand) > 0 || o.RebuildUser != "" }

// checkSeed refuses an empty server to which no member can be copied, before that server is restarted or removed.
// The primary monitor chooses the donor later.
func (f *addFlags) checkSeed(ctx context.Context, c *change, cfg config.Cluster, n prepare.Newcomer, plan prepare.Plan) (err error) {
	if !n.Empty || n.Witness || f.copying != "" {
		return nil
	}
	method := copymethod.Choose(n.Flavor, cfg.Operations.RebuildCommand)
	restarts := len(plan.Restarts) > 0 || len(plan.Due()) < len(plan.Steps)
	for _, donor := range c.donors(n.Name) {
		if err = f.checkDonor(ctx, c, cfg, donor, n.Server.Server, restarts && !c.a.dryRun); err == nil {
			f.copying = "copy the data to it with " + method.Tool() + ", from a healthy replica if there is one"
			f.replaced = method.Replaces(n.Name, n.Contents.HostAccounts)
			break
		}
	}
	return err
}

func (f *addFlags) checkDonor(ctx context.Context, c *change, cfg config.Cluster, donor, n topology.Server, try bool) error {
	method := copymethod.Choose(n.Flavor, cfg.Operations.RebuildCommand)
	if err := method.CheckVersions(donor, n); err != nil {
		return fmt.Errorf("%w. No server was changed", err)
	}
	job, err := f.job(c, cfg, donor.Name)
	switch {
	case err != nil:
		return err
	case monitorCopies(cfg.Operations): // with an account or a program that this host may lack
	case f.prepare.User == "":
		return fmt.Errorf("%s is empty, and needs a copy of the data; %w", n.Name, prepare.ErrNoAdmin)
	default:
		if err = datacopy.CheckSeed(ctx, job, method); err == nil && try {
			err = datacopy.TrySeed(ctx, job, method)
		}
		if err != nil {
			return fmt.Errorf("%w. %s was not restarted, and was not added%s", err, n.Name, thenRepeat)
		}
	}
	if f.prepare.User != "" {
		c.adviseMethod(ctx, job.Donor, dialect.Of(n), method)
	}
	return nil
}

// adviseMethod says nothing if the size cannot be read.
func (c *change) adviseMethod(ctx context.Context, donor datacopy.Server, d dialect.Dialect, method copymethod.Method) {
	ctx, cancel := context.WithTimeout(ctx, c.a.timeout)
	defer cancel()
	if size, _ := donor.Query(ctx, d.DataSize()); len(size) > 0 {
		if bytes, _, _ := size[0].Row(0).Uint("bytes"); method.Advice(bytes) != "" {
			c.a.warn("%s has %s of data; %s", donor.Name, human.Size(bytes), method.Advice(bytes))
		}
	}
}

// donors returns the names and versions of the running replicas, and last those of the primary.
func (c *change) donors(target string) (donors []topology.Server) {
	var primary topology.Server
	for _, v := range c.view.Servers {
		s := topology.Server{Settings: topology.Settings{Name: v.Name}}
		s.Version, _ = topology.ParseVersion(v.Version)
		if v.Name == c.view.Primary.Name {
			primary = s
		} else if v.Name != target && c.answered(v.Name) && slices.Contains(v.State, topology.LabelReplica) {
			donors = append(donors, s)
		}
	}
	return append(donors, primary)
}

// seed fills the empty server of cfg with the administrator's login, and sets it up again. The server becomes a member
// only afterwards, so no monitor ever sees half a copy.
func (f *addFlags) seed(ctx context.Context, c *change, cfg config.Cluster) (members.Action, error) {
	name := f.member.Name
	if _, listed := listOf(c.Client).Find(name); listed {
		if err := c.remove(ctx, name); err != nil {
			return "", err
		}
	}
	err := c.request(ctx, members.Request{Action: members.ChooseDonor, Server: f.member})
	if err != nil {
		return "", fmt.Errorf("%s is empty, and no donor was chosen: %w%s", name, err, thenRepeat)
	}
	job, err := f.job(c, cfg, c.Status.Value.Donor)
	if err != nil {
		return "", err
	}
	c.say(name + ": copy the data of " + job.Donor.Name)
	if _, err := datacopy.Seed(ctx, job); err != nil {
		return "", fmt.Errorf("%w. %s was not added%s", err, name, thenRepeat)
	}
	f.seeded = true
	return f.setUp(ctx, c)
}

// job is the copy from a member to the server of cfg.
func (f *addFlags) job(c *change, cfg config.Cluster, donor string) (job datacopy.Job, err error) {
	name := f.member.Name
	job.StateSchema = cfg.Operations.Schema()
	job.Progress = func(phase string, percent float64, text string) {
		c.say(name + ": " + progressText(phase, math.Floor(percent/10)*10, text))
	}
	if job.Donor, err = f.asCopied(c.Cluster(), donor); err == nil {
		job.Target, err = f.asCopied(cfg, name)
	}
	return job, err
}

// asCopied returns a server of a configuration with the administrator's login.
func (f *addFlags) asCopied(cfg config.Cluster, name string) (datacopy.Server, error) {
	wired, err := wiring.Config(cfg, version)
	for _, s := range wired.Servers {
		if s.Name == name {
			login := datacopy.Login(s.Address, f.prepare.User, f.prepare.Password.Reveal(), s.TLS, s.TLSOptional)
			return datacopy.Server{Name: name, Config: login, PeerAddress: s.PrivateAddress}, nil
		}
	}
	return datacopy.Server{}, cmp.Or(err, fmt.Errorf("the server list has changed and lacks %s; repeat the command", name))
}
