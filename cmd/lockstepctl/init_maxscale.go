package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/maxscale"
)

// convertMaxScale is init --maxscale.
func (a *app) convertMaxScale(cmd *cobra.Command, f initFlags) error {
	for _, name := range []string{"from", "host", "port", "socket", "user", "password", "defaults-file",
		"tls", "tls-ca", "tls-cert", "tls-key", "site", "witness", "remote"} {
		if cmd.Flags().Changed(name) {
			return usagef("--maxscale takes the servers and accounts from the file: leave out --%s", name)
		}
	}
	if f.standby {
		a.warn("--standby has no effect with --maxscale")
	}
	if err := absolute(&f.login.passwordFile); err != nil {
		return err
	}
	o := maxscale.Options{PasswordFile: f.login.passwordFile, Secrets: f.secrets, Env: os.LookupEnv}
	if cmd.Flags().Changed("cluster") {
		o.Cluster = f.cluster
	}
	if o.PasswordFile != "" {
		if _, err := config.ReadPassword(o.PasswordFile); err != nil {
			return usagef("--password-file %v", err)
		}
	}
	file, err := maxscale.Convert(f.maxscale, o)
	if err != nil {
		return err
	}
	return a.printDraft(file, f.savedIn)
}
