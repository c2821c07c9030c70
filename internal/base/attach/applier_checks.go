package attach

import (
	"maps"
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// Checks are the options that the last channel of each server had. A promotion or a rebuild removes the channel, and its options with
// it. Checks are empty in a cluster that uses no such option.
type Checks map[string]topology.ApplierChecks

// Observe returns what is known after a look at the channels. It does not change c.
func (c Checks) Observe(servers []topology.Server) Checks {
	if len(c) == 0 && !slices.ContainsFunc(servers, hasChecks) {
		return nil
	}
	now := Checks{}
	for name, link := range innerChannels(servers) {
		i := slices.IndexFunc(servers, func(s topology.Server) bool { return s.Name == name })
		if checks, known := servers[i].Apply.Checks[link.Name]; known {
			now[name] = checks
		}
	}
	withdrawn := c.withdrawn(now)
	for i := range servers {
		name := servers[i].Name
		_, seen := now[name]
		if last, known := c[name]; known && !seen && !slices.Contains(withdrawn, last) {
			now[name] = last
		}
	}
	if !now.restricts() {
		return nil
	}
	return now
}

// withdrawn lists the options that an operator has taken from the last channel that had them. The primary then loses them too.
func (c Checks) withdrawn(channels Checks) (list []topology.ApplierChecks) {
	inUse := slices.Collect(maps.Values(channels))
	for name := range channels {
		if last, known := c[name]; known && !slices.Contains(inUse, last) {
			list = append(list, last)
		}
	}
	return list
}

func (c Checks) restricts() bool {
	for _, checks := range c {
		if checks != (topology.ApplierChecks{}) {
			return true
		}
	}
	return false
}

func hasChecks(s topology.Server) bool { return Checks(s.Apply.Checks).restricts() }

// For returns the options for a new channel of a server: its own last ones, or else those that all other servers share. The account
// of a single replica may be too narrow for any other.
func (c Checks) For(server string) topology.ApplierChecks {
	if own, known := c[server]; known {
		return own
	}
	return c.Shared(server)
}

// Shared returns the options that all servers but one have; the zero value if they differ.
func (c Checks) Shared(except string) (shared topology.ApplierChecks) {
	first := true
	for name, checks := range c {
		if name == except {
			continue
		}
		if !first && checks != shared {
			return topology.ApplierChecks{}
		}
		shared, first = checks, false
	}
	return shared
}
