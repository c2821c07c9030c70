package main

import (
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
)

// scope is what a command works on. It decides which global flags have an effect.
type scope int

const (
	onDaemon scope = iota
	// onFile commands take the cluster from the configuration file.
	onFile
	// onNewCluster is the scope of init, which has no file yet.
	onNewCluster
	// onCertificate is the scope of certificate, which needs only its own files.
	onCertificate
	onNothing
)

var (
	daemonFlags = []string{"server", "token-file", "ca", "cert", "key"}
	outputFlags = []string{"output", "tsv", "no-headers"}
)

// family names the command below the root to which a command belongs.
func family(cmd *cobra.Command) string {
	for cmd.HasParent() && cmd.Parent().HasParent() {
		cmd = cmd.Parent()
	}
	return cmd.Name()
}

func (a *app) scopeOf(cmd *cobra.Command) scope {
	switch family(cmd) {
	case "check", "prepare", "recover", "secure", "server":
		return onFile
	case "init":
		return onNewCluster
	case "certificate":
		return onCertificate
	case "completion", "help", "man", "mariadb-dump", "version":
		return onNothing
	case "grants":
		if a.config+a.cluster == "" {
			return onNothing
		}
		return onFile
	case "timing":
		if cmd.Flags().Changed("interval") {
			return onNothing
		}
	}
	if a.direct && cmd.Flags().Lookup("dry-run") == nil && family(cmd) != "wait" { // those refuse --direct
		return onFile
	}
	return onDaemon
}

// idleFlags are the global flags that have no effect on a command.
func (a *app) idleFlags(cmd *cobra.Command) (idle []string) {
	switch a.scopeOf(cmd) {
	case onFile, onNewCluster:
		idle = daemonFlags
	case onNothing:
		idle = slices.Concat(daemonFlags, []string{"cluster", "config", "direct"})
	case onCertificate:
		idle = []string{"server", "token-file", "cert", "key", "cluster", "config", "direct", "timeout", "watch"}
	case onDaemon:
	}
	switch family(cmd) {
	case "completion", "grants", "help", "man", "mariadb-dump", "version":
		return slices.Concat(idle, outputFlags, []string{"timeout", "watch"})
	case "wait":
		return slices.Concat(idle, outputFlags)
	case "check":
		return slices.Concat(idle, []string{"watch"})
	}
	return idle
}

// checkGlobalFlags runs before every command. A flag without effect is only a warning, because scripts pass the same
// flags to every command.
func (a *app) checkGlobalFlags(cmd *cobra.Command, _ []string) error {
	if a.tsv && a.output != formatTable {
		return usagef("--tsv and --output %s exclude each other; give one of them", a.output)
	}
	if cmd.HasSubCommands() {
		return nil
	}
	if cmd.Flags().Changed("config") && a.config == "" { // an unset variable in a script must not select the default cluster
		return usagef("--config is empty; give a file, or leave the flag out")
	}
	// Whoever names a daemon may mean another cluster than that of this host's file.
	changes := cmd.Flags().Lookup("dry-run") != nil
	namesDaemon := a.server != "" || changes && os.Getenv(apiclient.ServerEnv) != ""
	if a.scopeOf(cmd) == onFile && a.config == "" && namesDaemon {
		return usagef("give --config FILE: %s takes its cluster from there, and not from --server or %s",
			cmd.CommandPath(), apiclient.ServerEnv)
	}
	for _, name := range a.idleFlags(cmd) {
		if cmd.Flags().Changed(name) {
			a.warn("--%s has no effect on this command", name)
		}
	}
	return nil
}

// clusterArgument accepts the earlier spelling of --cluster, as in "status main".
func (a *app) clusterArgument(cmd *cobra.Command, args []string) error {
	if err := argsBetween(0, 1)(cmd, args); err != nil || firstArg(args) == "" {
		return err
	}
	if a.cluster != "" && a.cluster != args[0] {
		return usagef("the argument names the cluster %q, but --cluster is %q; leave the argument out", args[0], a.cluster)
	}
	a.cluster = args[0]
	return nil
}
