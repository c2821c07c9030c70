package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/discover"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/serverlist"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// secureAnswer is the JSON form of secure.
type secureAnswer struct {
	ClusterID string `json:"cluster_id"`
	// KeyFile is empty if the configuration had a key already.
	KeyFile string `json:"key_file"`
	// Lines are what the configuration lacked, and Edited is true if they were added to it.
	Lines  []string `json:"lines"`
	Edited bool     `json:"edited"`
}

func secureCommand(a *app) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use: "secure", Short: "Give a cluster an identity and a key", Args: argsBetween(0, 0),
		Long: "Give an existing cluster the cluster_id and cluster_key that init writes for a new one. It shows the\n" +
			"servers, signs their stored list, creates the key beside the configuration and adds both settings to it.\n" +
			"Run it on one host, and copy the result to the others. It is safe to interrupt and repeat.\n" +
			"To change the key, put a new one in its file and run it again. See docs/setup/security.md.",
		Example: "  lockstepctl secure --config /etc/lockstep/lockstep.toml",
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "accept the stored server list without asking")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := a.runsOnce(cmd); err != nil {
			return err
		}
		cfg, err := a.configuredCluster(a.cluster)
		if err != nil {
			return err
		}
		c, err := a.listToSign(cmd, cfg, yes)
		if err != nil {
			return err
		}
		if a.dryRun {
			return a.previewSecure(c, cfg)
		}
		result, err := a.secure(cmd.Context(), c, cfg)
		if err != nil {
			return err
		}
		return a.print(answer{data: result, text: func(p *page) { showSecured(p, result, cfg.Name, a.config) }})
	}
	return a.withDryRun(cmd)
}

// listToSign reads the stored list whoever has signed it, and has the operator confirm it.
func (a *app) listToSign(cmd *cobra.Command, cfg config.Cluster, yes bool) (*serverlist.Client, error) {
	if cfg.Operations.Schema() == "" {
		return nil, refusef("state_schema is empty, so the servers store nothing that a key could protect")
	}
	cfg.Key = ""
	c, err := serverlist.New(cfg)
	if err != nil {
		return nil, err
	}
	c.Confirm = a.confirmStrangers(cmd, yes)
	if err := c.Read(cmd.Context()); err != nil {
		return nil, err
	}
	switch {
	case len(c.Objections) > 0:
		return nil, refusef("%v", c.Objections[0])
	case !c.NamesMember():
		return nil, refusef("%s names no server that is still a member; update it from lockstepctl server list first", a.config)
	case c.List.Value.Changing():
		return nil, refusef("a server is being added or removed; repeat the command when lockstepctl server list shows none")
	case c.List.Version == 0 || yes || a.dryRun:
		return c, nil
	}
	if err := a.canAsk(cmd); err != nil {
		return nil, err
	}
	fmt.Fprintf(a.stderr, "Version %d of the stored server list:\n", c.List.Version)
	for _, m := range c.List.Value.Servers {
		fmt.Fprintf(a.stderr, "  %s, votes: %d\n", serverlist.Describe(m), m.Votes)
	}
	return c, a.confirm(cmd.Context(), "Are these the servers of this cluster?")
}

// existingKey returns the key, if there is one, and the file for a new one. It refuses servers of another cluster.
func (a *app) existingKey(c *serverlist.Client, cfg config.Cluster) (config.Secret, string, error) {
	key, keyFile := cfg.Key, filepath.Join(filepath.Dir(a.config), discover.KeyFile(cfg.Name))
	if key == "" {
		key, _ = config.ReadPassword(keyFile) // that of an interrupted run
	}
	id := identityFor(cfg, key)
	for server, stamp := range c.Owners() {
		if lacksItsKey := cfg.Key == "" && stamp.Key != "" && !id.Stamped(stamp); stamp.Origin != id.Origin || lacksItsKey {
			return "", "", refusef("%s belongs to %s; if that is this cluster, copy its cluster_id and cluster_key from another monitor, "+
				"and otherwise run lockstepctl init, and then lockstepctl prepare --replace-identity", server, stamp.Origin)
		}
	}
	return key, keyFile, nil
}

func (a *app) previewSecure(c *serverlist.Client, cfg config.Cluster) error {
	key, keyFile, err := a.existingKey(c, cfg)
	if err != nil {
		return err
	}
	var steps []string
	if key == "" {
		steps = append(steps, "create a key in "+keyFile)
	}
	for _, m := range c.Members().Servers {
		steps = append(steps, "mark "+serverlist.Describe(m)+" as a server of this cluster")
	}
	if c.List.Version > 0 {
		steps = append(steps, fmt.Sprintf("sign version %d of the stored server list", c.List.Version))
	}
	if cfg.Key == "" {
		steps = append(steps, "add the identity and the key to "+a.config)
	}
	return a.printSteps(steps)
}

// secure changes the configuration last: a monitor that has the key does not follow a list that is not yet signed.
func (a *app) secure(ctx context.Context, c *serverlist.Client, cfg config.Cluster) (result secureAnswer, err error) {
	result.Lines = []string{}
	key, keyFile, err := a.existingKey(c, cfg)
	if err != nil {
		return result, err
	}
	if cfg.Key == "" {
		if key, err = discover.NewKey(keyFile); err == nil {
			err = config.ShareSecret(keyFile, cmp.Or(cfg.PasswordFile, a.config))
		}
		if err != nil {
			return result, fmt.Errorf("cannot create the key: %w", err)
		}
		result.KeyFile, result.Lines = keyFile, []string{"cluster_key_file = " + strconv.Quote(filepath.Base(keyFile))}
	}
	id := identityFor(cfg, key)
	if result.ClusterID = id.ID; cfg.ID == "" {
		result.Lines = append([]string{"cluster_id = " + strconv.Quote(id.ID)}, result.Lines...)
	}
	missed, err := c.Sign(ctx, id)
	if err != nil {
		return result, err
	}
	for _, err := range missed {
		a.warn("%v; repeat the command when it answers", err)
	}
	if len(result.Lines) > 0 {
		err := config.AddKeys(a.config, cfg.Name, result.Lines, os.LookupEnv)
		if result.Edited = err == nil; err != nil {
			a.warn("%s was not changed: %v", a.config, err)
		}
	}
	return result, nil
}

// identityFor derives a missing cluster_id from the key, so that a repeated command arrives at the same one.
func identityFor(cfg config.Cluster, key config.Secret) members.Identity {
	id := members.NewIdentity(cfg.Name, cfg.ID, key.Reveal())
	id.ID = cmp.Or(id.ID, id.Fingerprint())
	return id
}

func showSecured(p *page, r secureAnswer, cluster, file string) {
	p.line("The servers of %s are marked with cluster_id %s, and their list is signed.", cluster, r.ClusterID)
	if len(r.Lines) == 0 {
		p.line("Make sure that every monitor has this cluster_id and cluster_key, and reload those that you change.")
		return
	}
	if r.Edited {
		p.line("These lines were added to [cluster.%s] in %s:", cluster, clean(file))
	} else {
		p.line("Add these lines to [cluster.%s] in %s:", cluster, clean(file))
	}
	p.line("    %s", strings.Join(r.Lines, "\n    "))
	p.line("What remains:")
	p.line("1. Copy the lines and the file %s to every other monitor.", clean(r.KeyFile))
	p.line("2. Reload each lockstepd, the primary monitor last. A monitor is protected once it has the key.")
}
