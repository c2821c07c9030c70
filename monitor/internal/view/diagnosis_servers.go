package view

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// diagnoseServers covers the states of servers that are no faults.
func (v diagnoser) diagnoseServers() (out []Diagnosis) {
	for i := range v.Servers {
		s := &v.Servers[i]
		if !s.needsAttention(v.isPrimary(s)) {
			continue
		}
		if d := v.diagnoseServer(s); d.Code != "" {
			out = append(out, v.completeDiagnosis(d, s))
		}
	}
	return out
}

// completeDiagnosis adds the server, and what its trouble does to a failover.
func (v diagnoser) completeDiagnosis(d Diagnosis, s *ServerView) Diagnosis {
	blockers := v.blockersWhere(func(b readiness.Blocker) bool { return v.leadsTo(s, b) })
	d.Server, d.outlook = s.Name, v.failoverOutlook(blockers...)
	return d
}

// diagnoseServer returns no code if a fault explains the server's state, or an operation does.
func (v diagnoser) diagnoseServer(s *ServerView) (d Diagnosis) {
	switch problems := s.troubles(); {
	case s.facts.FalseWitness:
		d = diagnoseFalseWitness(s.Name)
	case slices.Contains(s.State, topology.LabelMaintenance):
		d = Diagnosis{Code: "maintenance", Happened: s.Name + " is in maintenance" + s.Maintenance.Suffix() + ".",
			Means: "It gets no clients, and is not promoted."}
		if s.mayBeMeantAsWitness() {
			d.Happened += " If it is only there to vote, set witness = true for it, and do not end the maintenance."
		}
		v.command(&d, "when the work is done, end the maintenance", "lockstepctl maintenance clear "+human.ShellWord(s.Name))
	case problems.Has(replica.Rebuilding):
		if !v.hasFault(s.Name, codeRebuildUnfinished) {
			d = Diagnosis{Code: "rebuilding", Happened: "The data of " + s.Name + " is being repaired.",
				Means: "The server is not used meanwhile.", Action: "Wait."}
			v.referToPrimaryMonitor(&d)
		}
	case s.silent():
		if _, explained := v.faultOf(s.Name); !explained {
			d = Diagnosis{Code: codeDown, Happened: s.silence() + ".", Action: s.howToReach()}
		}
	case v.keptOut(s.Name):
	case v.Standby != nil && s.detached():
		d = Diagnosis{Code: topology.CodeNotReplicating, Happened: s.Name + " does not replicate.",
			Action: "Start or repair its replication."}
	case !v.isPrimary(s) && s.detached():
		d = v.diagnoseDetached(s)
	case problems.Has(replica.Lagging):
		d = v.diagnoseLag(s)
	case problems.Has(replica.Drained) && s.Unfit == "":
		d = v.diagnoseDrained(s)
	}
	return d
}

func (v diagnoser) diagnoseLag(s *ServerView) Diagnosis {
	d := Diagnosis{Code: "lagging", Happened: s.lagSentence(),
		Means: "It gets no new readers until it has caught up.", Action: "If the lag does not shrink, see docs/runbooks/replication.md"}
	switch {
	case s.facts.Stalled:
		d.Happened += " It has been applying one transaction for over " + human.Duration(topology.LongStatement) + "."
		d.Action = "Wait until it has applied it. The process list of " + s.Name + " shows whether it waits for a lock."
	case s.DelayMS > 0:
		d.Means = "Its replication delay explains only " + human.Duration(time.Duration(s.DelayMS)*time.Millisecond) + " of that."
	case v.Backlog.LimitMS == 0 && !slices.ContainsFunc(v.Servers, ServerView.keepsUp):
		d.Action = "If the writes are too fast for every replica, set max_catch_up. " + d.Action
	}
	return d
}

func (s ServerView) keepsUp() bool {
	return slices.Contains(s.State, topology.LabelReplica) && !slices.Contains(s.State, topology.LabelLagging)
}

func (s *ServerView) lagSentence() string {
	if s.LagMS == nil {
		return s.Name + " is behind the primary by an unknown time."
	}
	lag := human.Duration(time.Duration(*s.LagMS) * time.Millisecond)
	switch {
	case replica.LagUnknown(s.LagAtLeast, s.LagSource):
		return s.Name + " is behind the primary by an unknown time, at least " + lag + "."
	case s.LagAtLeast:
		lag = "at least " + lag
	}
	return s.Name + " is " + lag + " behind the primary."
}

// referToPrimaryMonitor replaces the advice to wait in a secondary that has no report on whether a repair has failed.
func (v diagnoser) referToPrimaryMonitor(d *Diagnosis) {
	if v.where() != "" && (v.reported == nil || v.reported.Shortened) {
		v.command(d, "see whether its repair is under way or needs you", "lockstepctl explain")
	}
}

func (v diagnoser) diagnoseDrained(s *ServerView) (d Diagnosis) {
	switch {
	case s.facts.Barred.Code == string(members.Joining):
		d = Diagnosis{Code: "drained", Happened: s.Name + " is being added and has no vote yet.", Means: "It gets no readers.",
			Action: "Wait until it has caught up."}
	case s.Avoided: // this monitor has not compared the server with a running primary yet
		d = Diagnosis{Code: "drained", Happened: "Errant transactions have changed rows on " + s.Name + ".", Means: v.describeReaders(s),
			Action: "See docs/runbooks/errant.md"}
	case s.facts.Filter != "":
		d = Diagnosis{Code: "drained", Happened: s.Name + " lacks rows because of " + s.facts.Filter + ".", Means: "It gets no readers.",
			Action: "Give all servers the same filters, or none, and rebuild " + s.Name + " if it then filters less" +
				`. If no reader needs those rows, add "` +
				evidence.FiltersMayDiffer + `" to may_differ instead.`}
	default:
		d = Diagnosis{Code: "drained", Happened: s.Name + " is drained.", Means: "It gets no new readers."}
		v.command(&d, "when the work is done, end the drain", "lockstepctl drain clear "+human.ShellWord(s.Name))
	}
	return d
}

// diagnoseDetached covers a server that answers, does not replicate, and has no fault that says why.
func (v diagnoser) diagnoseDetached(s *ServerView) Diagnosis {
	o := &v.Operations
	if source := v.server(s.Source); o.Running != nil || v.Drain != nil || (source != nil && source.silent()) {
		return Diagnosis{}
	}
	d := Diagnosis{Code: snapshot.CodeNotJoined, Happened: s.Name + " does not replicate.",
		Means: report.Lookup(snapshot.CodeNotJoined).Means}
	switch {
	case o.AutoRejoin && o.Paused != "":
		d.Code, d.Means = readiness.CodePaused, "The server does not rejoin while automatic operations are paused."
		v.command(&d, report.Lookup(d.Code).Purpose, resumeCommand)
	case o.AutoRejoin || slices.Contains(o.Joining, s.Name):
		d.Action = "Wait. Lockstep rejoins the server, or reports why it cannot."
		v.referToPrimaryMonitor(&d)
	case s.facts.InsteadOfRejoin != "":
		d.Action = v.capital(s.facts.InsteadOfRejoin)
	default:
		v.command(&d, "rejoin the server", report.CommandLine("rejoin", s.Name))
	}
	return d
}

// followsFromServer reports whether a blocker is only a consequence of a server's trouble. If the blocker
// has another cause too, it appears when that server is well again.
func (v diagnoser) followsFromServer(b readiness.Blocker) bool {
	return slices.ContainsFunc(v.Servers, func(s ServerView) bool { return v.leadsTo(&s, b) })
}

func (v diagnoser) leadsTo(s *ServerView, b readiness.Blocker) bool {
	if s == nil || v.Primary == nil || s.Name == v.Primary.Name {
		return false
	}
	out := s.silent() || s.detached() || replica.FromLabels(s.State).Has(replica.Maintenance|replica.Rebuilding) || v.keptOut(s.Name)
	out = out && !slices.Contains(s.State, topology.LabelWitness) // it takes only its vote with it
	switch {
	case b.Code == codeNoQuorum:
		return s.silent() && s.Votes > 0
	case b.Code == codeLongStatement && v.lagsInOneTransaction(s.Name): // the forecast names only one of them
		return v.lagsInOneTransaction(b.Server)
	case report.Is(b.Code, report.FollowsLostReplica):
		return out
	}
	return out && b.Server == s.Name
}

func (v diagnoser) lagsInOneTransaction(server string) bool {
	s := v.server(server)
	return s != nil && s.facts.Stalled && s.troubles().Has(replica.Lagging)
}

// silence describes a silent server.
func (s ServerView) silence() string {
	if s.outOfReach() {
		return s.Name + " answers the monitor " + s.facts.ReachedBy + ", but not this monitor (" + s.Evidence + ")"
	}
	state := " cannot be used ("
	switch s.Evidence {
	case topology.Refused.String():
		state = " is down ("
	case topology.Closed.String(), topology.TimedOut.String():
		state = " does not answer ("
	}
	return s.Name + state + s.Evidence + ")"
}

// howToReach advises on a silent server.
func (s ServerView) howToReach() string {
	if s.outOfReach() {
		return "Repair the network or the firewall between the host of this monitor and " + s.Name + "."
	}
	return "Start " + s.Name + ", or repair the network to it."
}

// mayBeMeantAsWitness reports whether a server in maintenance is set up as witnesses were before the role existed.
func (s ServerView) mayBeMeantAsWitness() bool {
	unattached := !s.silent() && len(s.Replication) == 0
	return unattached && s.Promotion == string(topology.MustNot) && !slices.Contains(s.State, topology.LabelWitness)
}

func diagnoseFalseWitness(name string) Diagnosis {
	return Diagnosis{Code: "maintenance", Happened: name + " is configured as a witness, but replicates or has the cluster's data.",
		Means: "It is treated as a server in maintenance.",
		Action: "Empty the server, or remove its key witness. If the stored server list names it as a witness, run lockstepctl " +
			"server remove " +
			human.ShellWord(name) + ", and add it again."}
}
