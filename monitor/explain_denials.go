package monitor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

const deniedRunbook = "docs/runbooks/README.md#access-denied"

// adviseOnDenials tells from the other servers whether a denied password is wrong in the monitor or on the server.
// logins are in the order of servers.
func adviseOnDenials(v *View, servers []topology.Server, logins []backend.Server) {
	denials := len(view.FaultsWith(v, view.CodeDenied))
	if denials == 0 {
		return
	}
	accepting := slices.DeleteFunc(slices.Clone(servers),
		func(s topology.Server) bool { return !s.Up() || view.HasFault(v, s.Name, view.CodeDenied) })
	everAdmitted := slices.ContainsFunc(servers, func(s topology.Server) bool { return s.EverSeen })
	for i := range v.Faults {
		f := &v.Faults[i]
		at := snapshot.Index(servers, f.Server)
		if f.Code != view.CodeDenied || !servers[at].AccountUnknown {
			continue
		}
		s, user := &servers[at], logins[at].User
		var steps []string
		if !s.Up() && (len(accepting) > 0 || denials == 1) { // no connection outlives a reinstallation, and hardly all have had one
			steps = []string{members.IfReinstalled(s.Name, s.Address)}
		}
		switch {
		case len(accepting) > 0:
			steps = append(steps, "if it has never accepted this monitor, see "+deniedRunbook,
				adviseOnServerPassword(s.Name, user, accepting[0].Flavor))
			// Replicas may not have applied a new password yet, and a connection that has survived was tested up to a minute ago.
			if s.Up() || !slices.ContainsFunc(accepting, func(s topology.Server) bool { return s.Writable() }) {
				steps = slices.Insert(steps, 0, adviseOnMonitorPassword(user))
			}
		case everAdmitted:
			steps = slices.Concat([]string{adviseOnMonitorPassword(user)}, steps, []string{"otherwise see " + deniedRunbook})
		default:
			steps = slices.Insert(steps, 0, f.Remedy+", and reload lockstepd (SIGHUP)")
		}
		f.Remedy = steps[0]
		for _, step := range steps[1:] { // each begins with an ordinary word
			f.Remedy += ". " + strings.ToUpper(step[:1]) + step[1:]
		}
	}
	if len(accepting) == 0 {
		shareRemedy(v.Faults)
	}
}

func adviseOnMonitorPassword(user string) string {
	return fmt.Sprintf("if the password of %q was changed for the cluster, give every monitor the new one, and %s",
		user, topology.ReloadPassword)
}

// adviseOnServerPassword ends with statements, so it must end the remedy.
func adviseOnServerPassword(server, user string, flavor topology.Flavor) string {
	alter := "ALTER USER " + sqlquote.OneLine(user) + "@'HOST' IDENTIFIED BY " + accounts.PasswordBlank
	unprobed := topology.Server{Settings: topology.Settings{Name: server}, Probe: topology.Probe{Flavor: flavor}}
	return fmt.Sprintf("if %s has another password than the other servers, as when it is restored from a backup, "+
		"run this for each host of %q in mysql.user: %s", server, user, accounts.Unlogged(alter, &unprobed))
}

// shareRemedy lets the denials that have the remedy of the first one refer to it.
func shareRemedy(faults []FaultView) {
	var first *FaultView
	for i := range faults {
		switch f := &faults[i]; {
		case f.Code != view.CodeDenied:
		case first == nil:
			first = f
		case f.Remedy == first.Remedy:
			f.Remedy = view.SameAs + first.Server
		}
	}
}
