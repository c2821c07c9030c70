package checks

import (
	"maps"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// forgetRemovedChannels keeps the options of a removed channel from passing for those of the next channel with that name.
func (c *Settings) forgetRemovedChannels(servers []topology.Server) {
	for i := range servers {
		s := &servers[i]
		apply := c.apply[s.Name]
		for name := range apply.Checks {
			if s.Up() && !slices.ContainsFunc(s.Replication, func(link topology.Replication) bool { return link.Name == name }) {
				apply.Checks = maps.Clone(apply.Checks) // earlier snapshots share the map
				delete(apply.Checks, name)
				c.apply[s.Name] = apply
			}
		}
	}
}

// reportApplierChecks names the replicas that have lost their PRIVILEGE_CHECKS_USER, or would lose it.
func reportApplierChecks(servers []topology.Server, mayDiffer []string, r *Report) {
	if slices.Contains(mayDiffer, mysql.AccountSetting) || slices.Contains(mayDiffer, operation.AllMayDiffer) {
		return
	}
	for i := range servers {
		sv := &servers[i]
		if !sv.Up() || len(sv.Replication) == 0 {
			continue
		}
		own, known := r.ApplierChecks[sv.Name]
		switch usual := r.ApplierChecks.Shared(sv.Name); {
		case sv.Apply.ChecksUnread:
			r.fault("privilege_checks", sv.Name, sv.Name+" applies under a PRIVILEGE_CHECKS_USER that the monitor may not read, "+
				"so it loses that option at a change of roles or a rebuild",
				"grant the monitor's account SELECT ON "+mysql.ApplierTable+`, or add "`+mysql.AccountSetting+`" to may_differ`)
		case own.State == statetable.ChecksOmitted:
			r.fault("privilege_checks", sv.Name,
				sv.Name+" applies without privilege checks: its new channel did not get the PRIVILEGE_CHECKS_USER "+own.Account(),
				"create that account on "+sv.Name+` if it is missing, or add "`+mysql.AccountSetting+`" to may_differ to do without it. `+
					"To restore the option, run this while the IO thread runs: "+
					mysql.Of(*sv).RestoreAccount(own.ApplierChecks, memberChannel(sv, servers))+"; -- on "+sv.Name)
		case known && own.State == statetable.ChecksSeen && own.User == "" && usual.User != "":
			r.Notes = append(r.Notes, sv.Name+" applies without the PRIVILEGE_CHECKS_USER of the other replicas, "+usual.Account())
		}
	}
}

// memberChannel names the channel by which a replica follows a member.
func memberChannel(s *topology.Server, servers []topology.Server) string {
	for _, link := range s.Replication {
		if slices.ContainsFunc(servers, func(o topology.Server) bool { return o.ServerID == link.SourceServerID }) {
			return link.Name
		}
	}
	return ""
}
