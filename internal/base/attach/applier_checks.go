package attach

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
)

// Checks are the options that the last channel of each server had. A promotion or a rebuild removes the channel, and its options with
// it. Checks are empty in a cluster that uses no such option.
//
// An account that disappears from a channel was withdrawn by an operator, and is forgotten. An account that a new channel has never
// had was omitted, and is remembered.
type Checks map[string]statetable.ChannelChecks

// Observe returns what is known after a look at the channels. It does not change c.
func (c Checks) Observe(servers []topology.Server) Checks {
	if len(c) == 0 && !slices.ContainsFunc(servers, hasChecks) {
		return nil
	}
	channels := channelChecks(servers)
	kept, now := c.withoutWithdrawn(channels), Checks{}
	for i := range servers {
		name := servers[i].Name
		last, known := kept[name]
		actual, seen := channels[name]
		switch wanted := kept.For(name); {
		case seen && last.State != statetable.ChecksSeen && actual.User == "" && wanted.User != "":
			now[name] = statetable.ChannelChecks{ApplierChecks: wanted, State: statetable.ChecksOmitted}
		case seen:
			now[name] = statetable.ChannelChecks{ApplierChecks: actual}
		case !lacksChannel(&servers[i], servers):
			if known {
				now[name] = last
			}
		case known && last.State != statetable.ChecksInherited:
			now[name] = statetable.ChannelChecks{ApplierChecks: last.ApplierChecks, State: statetable.ChecksRemoved}
		default:
			now[name] = statetable.ChannelChecks{State: statetable.ChecksInherited}
		}
	}
	for _, checks := range now {
		if checks.ApplierChecks != (topology.ApplierChecks{}) {
			return now
		}
	}
	return nil
}

// channelChecks returns the options of the channels between members, by server.
func channelChecks(servers []topology.Server) map[string]topology.ApplierChecks {
	channels := map[string]topology.ApplierChecks{}
	for name, link := range innerChannels(servers) {
		i := slices.IndexFunc(servers, func(s topology.Server) bool { return s.Name == name })
		if checks, known := servers[i].Apply.Checks[link.Name]; known {
			channels[name] = checks
		}
	}
	return channels
}

// lacksChannel reports whether a server certainly has no channel from a member. A channel that has not connected may be such a channel.
func lacksChannel(s *topology.Server, servers []topology.Server) bool {
	return s.Up() && !slices.ContainsFunc(s.Replication, func(link topology.Replication) bool {
		isSource := func(o topology.Server) bool { return o.ServerID == link.SourceServerID }
		return link.SourceServerID == 0 || slices.ContainsFunc(servers, isSource)
	})
}

// withoutWithdrawn leaves out the options that an operator has taken from the last channel that had them. The primary then loses them too.
func (c Checks) withoutWithdrawn(channels map[string]topology.ApplierChecks) Checks {
	withdrawn := map[topology.ApplierChecks]bool{}
	for name := range channels {
		if last, known := c[name]; known && last.State == statetable.ChecksSeen {
			withdrawn[last.ApplierChecks] = true
		}
	}
	for _, inUse := range channels {
		delete(withdrawn, inUse)
	}
	kept := Checks{}
	for name, last := range c {
		if last.State == statetable.ChecksInherited || !withdrawn[last.ApplierChecks] {
			kept[name] = last
		}
	}
	return kept
}

func hasChecks(s topology.Server) bool {
	for _, checks := range s.Apply.Checks {
		if checks != (topology.ApplierChecks{}) {
			return true
		}
	}
	return false
}

// For returns the options for a new channel of a server: its own last ones, or else those that all other servers share. The account
// of a single replica may be too narrow for any other.
func (c Checks) For(server string) topology.ApplierChecks {
	if own, known := c[server]; known && own.State != statetable.ChecksInherited {
		return own.ApplierChecks
	}
	return c.Shared(server)
}

// Shared returns the options that all servers but one have; the zero value if they differ.
func (c Checks) Shared(except string) (shared topology.ApplierChecks) {
	first := true
	for name, checks := range c {
		if name == except || checks.State == statetable.ChecksInherited {
			continue
		}
		if !first && checks.ApplierChecks != shared {
			return topology.ApplierChecks{}
		}
		shared, first = checks.ApplierChecks, false
	}
	return shared
}
