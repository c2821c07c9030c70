package act

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// StopWarning says why writes will not go on while a server is stopped; "" if they will, or if there is no primary anyway.
// successor is "" unless a switchover moves the primary off that server first.
func (l *Leader) StopWarning(s *snapshot.Snapshot, server, successor string) string {
	p, _ := s.Current()
	if p == nil || !p.Up() {
		return ""
	}
	stops := "writes will stop as soon as " + server + " is stopped"
	if server == p.Name && successor == "" {
		return stops + ", because it is the primary"
	}
	_, partner := s.Partner()
	left := remains{s: s, rule: l.env.Policy.Acknowledgers(s.Servers), successor: successor,
		goesAlone: partner >= 0 && l.planner.MayGoAlone(s)}
	if why := left.lack(server); why != "" {
		return stops + ", because " + why
	}
	// A server that is out of service votes and acknowledges for as long as it runs.
	var leaving, work []string
	for i := range s.Servers {
		if sv := &s.Servers[i]; sv.Name != server && sv.Up() && l.workOn(s, sv) != "" {
			leaving, work = append(leaving, sv.Name), append(work, l.workOn(s, sv))
		}
	}
	if left.lack(leaving...) == "" && left.lack(append(leaving, server)...) != "" {
		return fmt.Sprintf("writes will stop if %s are stopped at the same time, and %s",
			human.List(append(leaving, server), "and"), human.List(work, "and"))
	}
	return ""
}

// remains counts what a cluster has left while some of its servers are stopped.
type remains struct {
	s         *snapshot.Snapshot
	rule      acks.Rule
	successor string
	// goesAlone is true if the primary will need no acknowledger.
	goesAlone bool
}

// lack says what writes would lack without some servers; "" for nothing.
func (r remains) lack(stopped ...string) string {
	if left := majorityWithout(r.s, stopped...); !left.Kept() {
		return fmt.Sprintf("a majority needs %d votes, and only %d will be left%s", left.Needed, left.Held, r.absent(stopped))
	}
	// Commits that wait already, as for a replica that is reconnecting, are not the fault of a witness.
	if p, _ := r.s.Current(); p.SemiSync.Blocks() && !r.goesAlone {
		if left := r.acknowledgers(stopped); !left.Suffices() && left != r.acknowledgers(nil) {
			return "too few replicas will be left to acknowledge commits" + r.absent(stopped)
		}
	}
	return ""
}

func (r remains) acknowledgers(stopped []string) acks.Remainder {
	p, i := r.s.Current()
	replicas := r.rule.Standings(r.s.Servers, r.s.Graph, i)
	if r.successor != "" { // the switchover chooses the acknowledgers anew
		replicas = append(replicas, acks.Standing{Name: p.Name})
		for k := range replicas {
			replicas[k].Acknowledges, replicas[k].Enlistable = false, true
		}
	}
	replicas = slices.DeleteFunc(replicas, func(s acks.Standing) bool { return slices.Contains(stopped, s.Name) })
	return acks.Without(r.successor, replicas, p.SemiSync.Acknowledgements())
}

// absent names the other servers that do not answer.
func (r remains) absent(stopped []string) string {
	var names []string
	for i := range r.s.Servers {
		if sv := &r.s.Servers[i]; !sv.Up() && !slices.Contains(stopped, sv.Name) {
			names = append(names, sv.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return " (no answer from " + human.List(names, "and") + ")"
}

func majorityWithout(s *snapshot.Snapshot, stopped ...string) members.Majority {
	var votes []members.Vote
	for _, name := range stopped {
		i := s.Index(name)
		row := &s.Rows[i]
		votes = append(votes, members.Vote{Weight: s.Servers[i].Votes, Running: row.Answered,
			Held: row.Answered && row.ServerLock.State == locks.Self})
	}
	return members.MajorityWithout(s.Election.Tally, votes...)
}
