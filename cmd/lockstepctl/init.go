package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/config"
	"github.com/lockstep-ha/lockstep/internal/onboard/discover"
	"github.com/lockstep-ha/lockstep/internal/onboard/draft"
)

// initFlags are the flags of init.
type initFlags struct {
	from, cluster, secrets string
	maxscale               string
	// savedIn is the directory of the output, if the password files are to be named relative to it.
	savedIn string
	login   discover.Account
	tls     config.TLS
}

func initCommand(a *app) *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use: "init", Short: "Print a configuration for an existing cluster", Args: argsBetween(0, 0),
		Long: "Find all servers of a cluster from any one of them, and print a configuration with\n" +
			"recommended settings. No server is changed. Servers that cannot be reached are named\n" +
			"on standard error and commented out.\n\n" +
			"The configuration uses the account given with --user. With --secrets it uses two\n" +
			"dedicated accounts instead, which lockstepctl prepare creates.\n\n" +
			"With --maxscale, convert a maxscale.cnf and list the settings that were not carried over.\n" +
			"MaxScale's accounts are kept, and --secrets copies their passwords to files.",
		Example: "  lockstepctl init --from db1:3306 --user admin --password-file admin.password --secrets . >lockstep.toml\n" +
			"  lockstepctl init --maxscale /etc/maxscale.cnf --secrets . >lockstep.toml",
	}
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "", "`HOST:PORT` of any server of the cluster")
	flags.StringVar(&f.maxscale, "maxscale", "", "convert this maxscale.cnf `FILE` instead, without connecting to any server")
	flags.StringVar(&f.login.User, "user", "", "account that exists on every server, usually an administrator")
	flags.StringVar(&f.login.PasswordFile, "password-file", "", "`FILE` with the password of --user")
	flags.StringVar(&f.secrets, "secrets", "", "`DIR` in which to create password files; existing files are kept")
	flags.StringVar(&f.cluster, "cluster", "main", "name to give the cluster")
	flags.StringVar(&f.tls.Mode, "tls", config.TLSPreferred, "TLS to the servers: disabled, preferred, required, verify-ca or verify-identity")
	flags.StringVar(&f.tls.CA, "tls-ca", "", "PEM `FILE` with the authorities of the servers' certificates")
	flags.StringVar(&f.tls.Cert, "tls-cert", "", "PEM `FILE` with a client certificate for the servers")
	flags.StringVar(&f.tls.Key, "tls-key", "", "PEM `FILE` with the key of --tls-cert")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := a.runsOnce(cmd); err != nil {
			return err
		}
		if a.output != formatTable || a.config != "" {
			return usagef("init prints TOML and takes neither --output nor --config; redirect it: >lockstep.toml")
		}
		if f.secrets != "" && !filepath.IsAbs(f.secrets) {
			f.savedIn = a.outputDir(f.secrets, ".")
		}
		if err := f.absolutePaths(); err != nil {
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

// absolutePaths lets the output be saved in any directory.
func (f *initFlags) absolutePaths() (err error) {
	for _, path := range []*string{&f.login.PasswordFile, &f.secrets, &f.savedIn, &f.tls.CA, &f.tls.Cert, &f.tls.Key} {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	return nil
}

func (a *app) discover(ctx context.Context, f initFlags) (file draft.File, err error) {
	if f.from == "" || strings.HasPrefix(f.from, "unix:") || f.login.User == "" || f.login.PasswordFile == "" {
		return file, usagef("init needs --from HOST:PORT, --user and --password-file, or --maxscale FILE; see lockstepctl init --help")
	}
	o := discover.Options{Name: f.cluster, Monitor: f.login, Replication: f.login, TLS: f.tls}
	if _, err := o.Login(f.from); err != nil {
		return file, usagef("%v", err)
	}
	cluster, err := discover.Find(ctx, f.from, o.Reader(a.timeout))
	if err != nil {
		return file, err
	}
	if f.secrets != "" {
		if o.Monitor, err = discover.NewAccount(f.secrets, "lockstep"); err == nil {
			o.Replication, err = discover.NewAccount(f.secrets, "lockstep_repl")
		}
		if err != nil {
			return file, fmt.Errorf("--secrets: %w", err)
		}
	}
	return cluster.Recommend(o), nil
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
