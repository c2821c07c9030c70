package evidence

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// Detached returns the servers that have gone their own way: they follow no member, and are writable or have transactions
// of their own. The primary must be serving, because afterwards such a server cannot be told from a promoted one.
// before is the last result, which stands for the servers that cannot be compared with the primary now.
// replaced are the former primaries.
func (f Facts) Detached(before []string, replaced map[string]bool) (detached []string) {
	p := &f.Servers[f.Primary]
	for i := range f.Servers {
		s := &f.Servers[i]
		alone := slices.Contains(before, s.Name)
		if s.Up() && s.ReplicationKnown && s.SentAt <= p.DoneAt {
			// A replaced primary stays writable while its commits wait. That is no operator's doing.
			leftOver := !alone && replaced[s.Name] && s.Writable() && s.SemiSync.Waits()
			alone = !leftOver && f.standsAlone(i) && (s.Writable() || topology.OwnErrant(*s, *p) != "")
		}
		if alone && i != f.Primary && !s.Witness && !TaintOf(s, nil).Has(Absent) {
			detached = append(detached, s.Name)
		}
	}
	return detached
}

// StillDetached reports whether a stored result of Detached still rules out server i.
func (f Facts) StillDetached(stored []string, i int) bool {
	return i != f.Primary && slices.Contains(stored, f.name(i)) && f.standsAlone(i)
}

func (f Facts) standsAlone(i int) bool { return len(f.Graph.Follows(i)) == 0 && !f.chosenByOperator(i) }

// chosenByOperator reports whether the primary replicates from server i, or its replicas have moved there.
func (f Facts) chosenByOperator(i int) bool {
	hasReplica := func(source int) bool {
		return slices.ContainsFunc(f.Graph.Replicas(source, false), func(j int) bool { return j != i && f.Servers[j].Up() })
	}
	if f.Primary < 0 {
		return hasReplica(i)
	}
	return slices.Contains(f.Graph.Follows(f.Primary), i) || hasReplica(i) && !hasReplica(f.Primary)
}
