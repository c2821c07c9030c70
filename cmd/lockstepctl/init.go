package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/discover"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
)

// initFlags are the flags of init.
type initFlags struct {
	from, cluster, secrets string
	maxscale, witness      string
	remote                 string
	sites                  []string
	// savedIn is the directory of the output, if the password files are to be named relative to it.
	savedIn string
	standby bool
	login   loginFlags
	tls     config.TLS
}

func (f *initFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "", "`HOST:PORT` of any server of the cluster; for a new cluster, all of them, separated by commas")
	flags.StringVar(&f.maxscale, "maxscale", "", "convert this maxscale.cnf `FILE` instead, without connecting to any server")
	flags.StringVar(&f.witness, "witness", "", "`HOST:PORT` of a further, empty server that only votes")
	flags.BoolVar(&f.standby, "standby", false, "leave out the source of that server, for a cluster that only replicates from elsewhere")
	f.login.add(cmd, "account that exists on every server, usually an administrator")
	flags.StringVar(&f.secrets, "secrets", "", "`DIR` in which to create password files and the cluster's key; existing files are kept")
	flags.StringVar(&f.remote, "remote", "", "serve other hosts, with tokens and TLS; `DIR` gets the CA's key and the read token")
	flags.StringVar(&f.cluster, "cluster", "main", "name to give the cluster")
	flags.StringSliceVar(&f.sites, "site", nil, "`SERVER=SITE` for every server, by its name, host or address; repeat the flag or use commas")
	flags.StringVar(&f.tls.Mode, "tls", config.TLSPreferred, "TLS to the servers: disabled, preferred, required, verify-ca or verify-identity")
	flags.StringVar(&f.tls.CA, "tls-ca", "", "PEM `FILE` with the authorities of the servers' certificates")
	flags.StringVar(&f.tls.Cert, "tls-cert", "", "PEM `FILE` with a client certificate for the servers")
	flags.StringVar(&f.tls.Key, "tls-key", "", "PEM `FILE` with the key of --tls-cert")
}

func initCommand(a *app) *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use: "init", Short: "Print a configuration for a new or an existing cluster", Args: argsBetween(0, 0),
		Long: "Find all servers of a cluster from any one of them, and print a configuration with\n" +
			"recommended settings. No server is changed. Servers that cannot be reached are named\n" +
			"on standard error and commented out. If the servers do not replicate yet, list them all.\n\n" +
			"It logs in as the mariadb client does, and asks for a password that it does not find.\n" +
			"The configuration uses that account. With --secrets it uses two dedicated accounts\n" +
			"instead, which lockstepctl prepare creates. If you repeat the command with the same\n" +
			"--secrets, the cluster keeps its cluster_id and the servers keep their names.\n\n" +
			"Only local clients can connect, unless you add --remote. That opens the ports to other\n" +
			"hosts, and writes tokens, a CA, a certificate for the servers' hosts and lockstepctl.toml\n" +
			"into the directory of --secrets. Copy that directory to every host. The CA's key and the\n" +
			"read token go into the directory of --remote instead. Existing files are kept.\n\n" +
			"With --maxscale, convert a maxscale.cnf and list the settings that were not carried over.\n" +
			"MaxScale's accounts are kept, and --secrets copies their passwords to files.",
		Example: "  lockstepctl init -h db1 -u admin -p --secrets . >lockstep.toml\n" +
			"  lockstepctl init --from db1,db2,db3 -u admin -p --secrets . >lockstep.toml\n" +
			"  lockstepctl init --from db1,db2,db3 -u admin -p --secrets etc --remote . >etc/lockstep.toml   # after mkdir etc\n" +
			"  lockstepctl init --maxscale /etc/maxscale.cnf --secrets . >lockstep.toml",
	}
	f.add(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := a.runsOnce(cmd); err != nil {
			return err
		}
		if a.output != formatTable || a.config != "" {
			return usagef("init prints TOML and takes neither --output nor --config; redirect it: >lockstep.toml")
		}
		if cmd.Flags().Changed("remote") && f.maxscale == "" {
			if err := f.checkRemote(); err != nil {
				return err
			}
		}
		if f.secrets != "" && !filepath.IsAbs(f.secrets) {
			f.savedIn = a.outputDir(f.secrets, ".")
		}
		if err := absolute(&f.secrets, &f.remote, &f.savedIn); err != nil {
			return err
		}
		if f.maxscale != "" {
			return a.convertMaxScale(cmd, f)
		}
		file, err := a.discover(cmd.Context(), f)
		if err != nil {
			return err
		}
		return a.printDraft(file, f.savedIn)
	}
	return cmd
}

func (f *initFlags) checkRemote() error {
	if f.secrets == "" || f.remote == "" || strings.HasPrefix(f.remote, "-") { // without a directory, it takes the next flag
		return usagef("--remote needs a directory for the hosts' files and another for the CA's key, as in --secrets etc --remote .")
	}
	r := discover.Remote{Shared: f.secrets, Private: f.remote}
	if err := absolute(&r.Shared, &r.Private); err != nil {
		return err
	}
	if err := r.Check(); err != nil {
		return usagef("--remote: %v", err)
	}
	return nil
}

// outputDir returns the candidate that holds the file to which standard output is redirected, or "".
func (a *app) outputDir(candidates ...string) string {
	file, ok := a.stdout.(*os.File)
	if !ok {
		return ""
	}
	output, err := file.Stat()
	if err != nil || !output.Mode().IsRegular() {
		return ""
	}
	for _, dir := range candidates {
		entries, _ := os.ReadDir(dir) // --secrets may not exist yet
		for _, e := range entries {
			if info, err := e.Info(); err == nil && os.SameFile(info, output) {
				return dir
			}
		}
	}
	return ""
}

func checkPlacements(placements []string) error {
	var sites []string
	for _, placement := range placements {
		server, site, _ := strings.Cut(placement, "=")
		if server == "" || site == "" {
			return usagef("--site %q: write SERVER=SITE, such as db1=east", placement)
		}
		if err := config.CheckValue("site", site); err != nil {
			return usagef("--site %q: %v", placement, err)
		}
		if err := config.CheckSiteSpelling(site, sites); err != nil {
			return usagef("--site: %v; use one spelling", err)
		}
		sites = append(sites, site)
	}
	return nil
}

func (a *app) discover(ctx context.Context, f initFlags) (file draft.File, err error) {
	if err := checkPlacements(f.sites); err != nil {
		return file, err
	}
	from, o, err := a.initLogin(ctx, &f)
	if err != nil {
		return file, err
	}
	cluster, err := a.findServers(ctx, from, o, f.standby)
	if err != nil {
		return file, err
	}
	if f.witness != "" {
		if err := cluster.AddWitness(ctx, f.witness, o.Reader(a.timeout)); err != nil {
			return file, fmt.Errorf("--witness: %w", err)
		}
	}
	if f.secrets != "" {
		o.KeyFile = filepath.Join(f.secrets, discover.KeyFile(o.Name))
	}
	if o.ID, err = cluster.Identify(o); err != nil {
		return file, err
	}
	if err := cluster.Place(f.sites); err != nil {
		return file, usagef("--site: %v", err)
	}
	if f.secrets != "" {
		if o.Monitor, err = discover.NewAccount(f.secrets, "lockstep"); err == nil {
			o.Replication, err = discover.NewAccount(f.secrets, "lockstep_repl")
		}
		if err == nil {
			_, err = discover.NewKey(o.KeyFile)
		}
		if err != nil {
			return file, fmt.Errorf("--secrets: %w", err)
		}
	}
	if f.remote != "" {
		o.Remote = &discover.Remote{Shared: f.secrets, Private: f.remote}
		notes, err := o.Remote.Write(cluster.Hosts())
		if err != nil {
			return file, fmt.Errorf("--remote: %w", err)
		}
		cluster.Notes = append(cluster.Notes, notes...)
	}
	return cluster.Recommend(o), nil
}

// findServers starts from a socket, or from one or more addresses.
func (a *app) findServers(ctx context.Context, from string, o discover.Options, standby bool) (discover.Cluster, error) {
	addresses := []string{from}
	if !strings.HasPrefix(from, "unix:") {
		addresses = strings.Split(from, ",")
	}
	for i := range addresses {
		addresses[i] = strings.TrimSpace(addresses[i])
		if _, err := o.Login(addresses[i]); err != nil {
			return discover.Cluster{}, usagef("%v", err)
		}
	}
	switch {
	case !standby:
		return discover.FindAll(ctx, addresses, o.Reader(a.timeout))
	case len(addresses) > 1:
		return discover.Cluster{}, usagef("with --standby, give only the server that replicates from the other cluster")
	}
	return discover.FindStandby(ctx, addresses[0], o.Reader(a.timeout))
}

// printDraft prints a configuration. Its notes also go to standard error, where they are seen
// when the output is redirected.
func (a *app) printDraft(f draft.File, savedIn string) error {
	if savedIn != "" {
		f.SaveIn(savedIn)
	}
	if !a.terminal {
		for _, note := range f.Notes {
			fmt.Fprintln(a.stderr, "Note: "+clean(note))
		}
	}
	return a.write(f.String())
}
