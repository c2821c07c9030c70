package view

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

const codeErrant = "errant"

// AvoidErrant sets ServerView.Avoided and its label on the replicas that replica.Avoided names. last is the previous view, which
// has the marks of a passive monitor.
func AvoidErrant(v, last *View) {
	if !slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.facts.ChangedRows }) {
		return
	}
	candidates := make([]replica.Candidate, len(v.Servers))
	for i, s := range v.Servers {
		candidates[i] = replica.Candidate{Problems: replica.FromLabels(s.State), ChangedRows: s.facts.ChangedRows}
		if before := last.server(s.Name); before != nil {
			candidates[i].Problems |= before.facts.Marks.Problems
		}
	}
	for i, avoided := range replica.Avoided(candidates) {
		if s := &v.Servers[i]; avoided {
			s.Avoided = true
			s.State = slices.Insert(s.State, len(s.State)-1, topology.LabelDrained) // Running is the last label
		}
	}
}

// describeReaders says whether an errant replica gets new readers.
func (v diagnoser) describeReaders(s *ServerView) string {
	problems := s.asCandidate(v.Monitor.Timing.LeaseMS).Problems
	stop := "; to stop that" + v.where() + ", run lockstepctl drain set " + human.ShellWord(s.Name) + "."
	switch {
	case s.Avoided && len(s.NotFollowing) > 0:
		return s.Name + " gets no new readers here, but may still get some from " + human.List(s.NotFollowing, "and") + "."
	case s.Avoided:
		return s.Name + " gets no new readers while another replica can serve them."
	case !problems.ForReaders(s.LastResort).Healthy():
		return s.Name + " gets no new readers at present."
	case s.facts.ChangedRows:
		return s.Name + " still gets new readers, because no other replica can serve them" + stop
	}
	return s.Name + " still gets new readers" + stop
}
