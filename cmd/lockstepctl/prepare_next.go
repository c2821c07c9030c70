package main

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// invocation is what the commands that prepare prints have to repeat of its own command line.
type invocation struct {
	config, cluster, dropIns string
	writePort                string
	// restarts is true if it has a program for the restarts.
	restarts bool
}

// showNext ends the report with the one thing to do next.
func showNext(p *page, r prepareAnswer, in invocation) {
	start := "lockstepd --config " + human.ShellWord(in.config)
	switch {
	case len(r.NewReplicas) > 0 && !in.restarts:
		if r.awaitsRestarts {
			p.line("Replication cannot start before the restarts. Install the drop-ins, restart the servers, and repeat this command.")
			p.line("Restart %s last, because it is read-only from then until that run.", clean(r.Primary))
		} else {
			p.line("Nothing was changed.")
		}
		p.line("To create the cluster in one run, with the restarts, end the command like this. On Debian and Ubuntu:")
		p.line("    --apply %s", restartOverSSH(r.Flavor, `"$LOCKSTEP_DROP_IN"`))
	case len(r.NewReplicas) > 0:
		p.line("Nothing was changed. Add --apply to create the cluster.")
	case len(r.Steps) > 0:
		p.line("Nothing was changed. Add --apply to make the changes, before you install the drop-ins.")
	case len(r.Manual) > 0:
		p.line("Afterwards, run this command again.")
	case r.Complete && !slices.ContainsFunc(r.DropIns, func(d prepare.DropIn) bool { return !d.Loaded }):
		p.line("The servers are prepared. Verify with lockstepctl check, and start %s", clean(start))
	case r.StandbyOf != "":
		p.line("What remains: install the drop-ins, restart the servers one at a time, and start %s", clean(start))
	default:
		if r.Complete {
			p.line("The servers are prepared, except for their drop-ins. Without one, a failed primary accepts writes when it restarts.")
		}
		p.line("What remains:")
		p.line("1. Start the monitor, unless it runs:\n    %s", clean(start))
		p.line("2. Connect the applications to %s. The next step moves the primary.", clean(or(in.writePort, "the primary that it publishes")))
		what := "Install the drop-ins and restart the servers, one at a time"
		if in.dropIns == "" {
			what = "With the drop-ins installed, restart the servers one at a time"
		}
		p.line("3. %s. On Debian and Ubuntu:\n    %s", what, clean(rollingCommandLine(r.Plan, in)))
		if r.Flavor == topology.MySQL {
			p.line("4. Run this command again with --apply. It removes the persisted values and plugin entries that the drop-ins replace.")
		}
	}
}

func rollingCommandLine(plan prepare.Plan, in invocation) string {
	line, dropIn := "lockstepctl rolling --config "+human.ShellWord(in.config), ""
	if in.cluster != "" {
		line += " --cluster " + human.ShellWord(in.cluster)
	}
	if in.dropIns != "" {
		dropIn = human.ShellWord(filepath.Join(in.dropIns, "lockstep-")) + "$LOCKSTEP_SERVER.cnf"
	}
	return line + " " + restartOverSSH(plan.Flavor, dropIn)
}

// restartOverSSH is a program for Debian hosts. dropIn is the shell's word for the file to install first, or empty.
func restartOverSSH(flavor topology.Flavor, dropIn string) string {
	service := "mariadb"
	if flavor == topology.MySQL {
		service = "mysql"
	}
	remote := "systemctl restart " + service
	if dropIn != "" {
		remote = fmt.Sprintf(`"cat >/etc/mysql/%s.conf.d/zz-lockstep.cnf && %s" <%s`, service, remote, dropIn)
	}
	return "-- sh -c " + human.ShellWord(`ssh "root@${LOCKSTEP_ADDRESS%:*}" `+remote)
}
