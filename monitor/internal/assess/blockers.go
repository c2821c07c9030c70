package assess

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	codeDenied            = "access_denied"
	codeIdleClosed        = "idle_closed"
	codeLoginUnverified   = "login_unverified"
	codeProbeFailed       = "probe_failed"
	codeReplicaUnobserved = "replica_unobserved"
	codeReplicationTLS    = "replication_tls"
)

func blocker(server string, f topology.Fault) readiness.Blocker {
	return readiness.Blocker{Code: f.Code, Server: server, Text: f.Text, Remedy: f.Remedy}
}

func quorumBlockers(in *Input) []readiness.Blocker {
	name := in.primary().Name
	t := election.TallyWithout(in.Sight.Mode, in.Voters, name)
	if t.Free >= t.Needed {
		return unsteadyVoteBlockers(in, t)
	}
	remedy := `add a voting server (a small one with promotion = "must_not" will do), or set quorum = "majority_of_running"`
	if len(in.Voters) == 1 {
		remedy = "add one or two servers with lockstepctl server add, and then run lockstepctl prepare --apply"
	}
	for i := range in.Voters {
		switch s := &in.Voters[i]; {
		case s.Name == name:
		case s.Votes > 0 && s.Row.ServerLock.Forged():
			remedy = fmt.Sprintf("KILL %d on %s, which holds its server lock", s.Row.ServerLock.Holder.ConnectionID, s.Name)
		case s.Votes > 0 && !s.Row.Answered:
			remedy = "start " + s.Name + ", or make it reachable"
		case s.Votes == 0 && (len(in.Voters) > 2 || t.Mode == election.MajorityOfRunning):
			remedy = voteRemedy(in, s.Name)
		}
	}
	if !in.primary().Up() { // a weaker quorum is no remedy in what may be a partition
		remedy = "start " + name + " or another voting server, or make one reachable"
	}
	return []readiness.Blocker{{Code: "no_quorum", Remedy: remedy,
		Text: fmt.Sprintf("without %s no monitor has a majority: %d of %d votes are left, and %s needs %d", name, t.Free, t.Total, t.Mode,
			t.Needed)}}
}

// unsteadyVoteBlockers names the servers whose votes cannot be relied on, if the majority needs them. They lose their locks again
// and again, so that it would never settle, or they would not let a restarted monitor in.
func unsteadyVoteBlockers(in *Input, left election.Tally) (out []readiness.Blocker) {
	steady := left.Free
	for i := range in.Sight.Servers {
		s := &in.Sight.Servers[i]
		k := slices.IndexFunc(s.Faults, func(f topology.Fault) bool { return f.Code == codeIdleClosed || f.Code == codeDenied })
		if k >= 0 && i != in.Sight.Primary && s.Up() && s.Votes > 0 {
			steady -= s.Votes
			out = append(out, blocker(s.Name, s.Faults[k]))
		}
	}
	if left.Mode == election.None || steady >= left.Needed {
		return nil
	}
	return out
}

func voteRemedy(in *Input, name string) string {
	if i := in.Sight.Index(name); in.ListStored && i >= 0 {
		if s := &in.Sight.Servers[i]; s.Suspect {
			return s.ReusedGTIDs().Remedy // it gets no vote before that
		}
		return "give " + name + " a vote: lockstepctl server add " + name +
			" --address " + human.ShellWord(in.Sight.Servers[i].Address) + " --config FILE"
	}
	return "set votes = 1 for " + name
}

func primaryBlockers(in *Input) (out []readiness.Blocker) {
	p, s := in.primary(), &in.Sight
	add := func(code, text, remedy string) {
		out = append(out, readiness.Blocker{Code: code, Server: p.Name, Text: text, Remedy: remedy})
	}
	if p.Maintenance {
		add("primary_in_maintenance", "the primary "+p.Name+" is in maintenance and is not replaced",
			"lockstepctl maintenance clear "+p.Name)
	}
	if f := p.ClosedBinlog(); f.Code != "" {
		out = append(out, blocker(p.Name, f))
	}
	if p.LogFilter != "" {
		add("not_all_logged", "the primary "+p.Name+" does not log all databases ("+p.LogFilter+"), so a failover loses the others",
			"remove the filter from my.cnf, restart "+p.Name+" and rebuild the replicas; or name the filter in may_differ")
	}
	if in.UnknownAcknowledgers > 0 {
		add("unknown_acknowledger",
			fmt.Sprintf("clients other than the configured semi-sync replicas acknowledge the commits of %s (%d at present), "+
				"and may have the only copy of the last ones", p.Name, in.UnknownAcknowledgers),
			"add them with lockstepctl server add, or turn semi-sync off on them and restart their IO threads")
	}
	replicas := s.Graph.Replicas(s.Primary, false)
	receives := func(i int) bool {
		return s.Servers[i].Up() && topology.LinkTo(s.Servers, s.Graph, s.Primary, i).IO == "Yes"
	}
	if p.Up() && len(replicas) > 0 && !slices.ContainsFunc(replicas, receives) {
		add(topology.CodeNotReplicating, "no replica receives from "+p.Name, "see docs/runbooks/replication.md")
	}
	return out
}

func serverBlockers(in *Input) (out []readiness.Blocker) {
	for i := range in.Sight.Servers {
		s := &in.Sight.Servers[i]
		if s.Evidence == topology.Unparsed {
			out = append(out, readiness.Blocker{Code: codeProbeFailed, Server: s.Name, Text: s.Name + " has an " + s.Why(),
				Remedy: "see docs/runbooks/unreadable-status.md"})
			continue
		}
		if i == in.Sight.Primary || s.SameAs != "" {
			continue
		}
		if !s.Up() && !s.Evidence.Down() && s.Evidence != topology.ShuttingDown {
			out = append(out, readiness.Blocker{Code: codeReplicaUnobserved, Server: s.Name,
				Text:   s.Name + " may be receiving transactions that the monitor cannot see: " + s.Why(),
				Remedy: "let the monitor log in to " + s.Name})
		}
		out = append(out, relayLogSpaceBlockers(s)...)
	}
	return out
}

// relayLogSpaceBlockers names a MySQL replica whose IO thread waits for space. A failover passes over a server with NoSpace,
// but it must stop this thread, and cannot.
func relayLogSpaceBlockers(s *topology.Server) []readiness.Blocker {
	k := slices.IndexFunc(s.Faults, func(f topology.Fault) bool { return f.Code == topology.CodeDiskFull })
	if k < 0 || !s.Up() || s.NoSpace {
		return nil
	}
	return []readiness.Blocker{blocker(s.Name, s.Faults[k])}
}

// addFaultBlockers adds the faults that bear on the verdict whatever the forecast says. A notice does so only when a server's probe has it.
func addFaultBlockers(in *Input, blockers []readiness.Blocker) []readiness.Blocker {
	var faults []readiness.Blocker
	for i := range in.Sight.Servers {
		s := &in.Sight.Servers[i]
		for _, f := range s.Faults {
			faults = append(faults, blocker(s.Name, f))
		}
	}
	for _, f := range in.Faults {
		probed := slices.ContainsFunc(faults, func(b readiness.Blocker) bool { return b.Code == f.Code && b.Server == f.Server })
		if !probed && !report.Is(f.Code, report.Notice) {
			faults = append(faults, f)
		}
	}
	for _, f := range faults {
		if in.withholdsReady(f) && !slices.Contains(blockers, f) {
			blockers = append(blockers, f)
		}
	}
	return blockers
}

func (in *Input) withholdsReady(f readiness.Blocker) bool {
	bearing := report.Lookup(f.Code).Verdict
	if bearing == report.BlocksOnReplica {
		i := in.Sight.Index(f.Server)
		return i >= 0 && i != in.Sight.Primary && in.Sight.Servers[i].Up() && in.Sight.Servers[i].SameAs == ""
	}
	return bearing == report.Blocks || bearing == report.Unverifiable
}

func policyBlockers(in *Input, f *planning.Forecast) (out []readiness.Blocker) {
	p := &in.Sight.Policy
	if p.RelayLog == operation.RelayLogProceed {
		out = append(out, readiness.Blocker{Code: "relay_log_discarded", Remedy: `set relay_log = "wait"`,
			Text: `with relay_log = "proceed" a failover discards what the new primary has received and not applied`})
	}
	if in.LoginUnverified && f.NeedsLogin {
		out = append(out, readiness.Blocker{Code: codeLoginUnverified,
			Text: fmt.Sprintf("from this host, replication_user %q cannot log in or lacks REPLICATION SLAVE; if that holds for "+
				"replicas too, writes can be blocked after a failover", p.ReplicationUser),
			Remedy: "check replication_password and SHOW GRANTS; if the account is limited to the servers' hosts, " +
				"create it alike for this host; if it needs replication_tls_cert and replication_tls_key, make them readable here; " +
				"the monitor does not support PAM or LDAP"})
	}
	return out
}
