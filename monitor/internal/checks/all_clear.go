package checks

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// A costly check logs in or reads the process list. The primary monitor runs them all, and gives the all-clear for each
// server on which they have nothing new to show. Another monitor runs each once, and lets it rest while the all-clear
// lasts. No finding is copied: without the all-clear, as when the primary monitor has died, it looks for itself.

// allClear is both sides of that arrangement.
type allClear struct {
	// since is from when on another monitor has given the all-clear for each server.
	since map[string]time.Duration
	// withheldUntil is when this monitor may give it again.
	withheldUntil map[string]time.Duration
	// accounts sums up the last findings about logins and privileges.
	accounts string
}

func newAllClear() allClear {
	return allClear{since: map[string]time.Duration{}, withheldUntil: map[string]time.Duration{}}
}

func (a *allClear) observe(in Input) {
	for i := range in.Rows {
		name := in.Servers[i].Name
		if _, given := a.since[name]; in.Leads || !in.Rows[i].AllClear {
			delete(a.since, name)
		} else if !given {
			a.since[name] = in.Now
		}
	}
}

// cleared names the servers for which this monitor gives the all-clear. It is withheld for long enough that every
// connected monitor notices.
func (c *Checks) cleared(in Input) (names []string) {
	if !in.Leads || c.env.Policy.ReplicationUser == "" { // without that account, some checks do not run
		return nil
	}
	a, accounts := &c.allClear, fmt.Sprint(c.Logins.Summary(), len(c.Disks.unknown))
	changed := accounts != a.accounts || len(c.Logins.Old()) > 0
	a.accounts = accounts
	for i := range in.Servers {
		s := &in.Servers[i]
		if changed || in.Moving || !c.unremarkable(s) {
			a.withheldUntil[s.Name] = in.Now + c.env.Timing.WaitTimeout
		}
		if in.Now >= a.withheldUntil[s.Name] {
			names = append(names, s.Name)
		}
	}
	return names
}

// unremarkable reports whether the checks of a server's sessions have answered, and have found nothing.
func (c *Checks) unremarkable(s *topology.Server) bool {
	answered := c.activity.queries.Passed(s.Name) && c.connections.queries.Passed(s.Name) && c.Logins.AgesProblem(s.Name) == nil
	return s.Up() && answered && c.activity.found[s.Name].empty() && !c.connections.full[s.Name]
}
