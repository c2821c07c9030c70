package topology

import "cmp"

// Taints lists why a server must stay unused however healthy it looks, the most serious reason first.
// With a nil primary, it leaves out the reasons that need a comparison.
func (s *Server) Taints(primary *Server) (found []Fault) {
	add := func(faults ...Fault) {
		for _, f := range faults {
			if f.Code != "" {
				found = append(found, f)
			}
		}
	}
	add(s.duplicate(), s.incomplete(), s.Barred, s.ReusedGTIDs())
	if primary != nil && primary.Name != s.Name {
		add(cmp.Or(s.errant(primary), s.lacksOwn(skipped(s, primary))), s.UnloggedDifference(primary))
	}
	return found
}

func (s *Server) rebuild() string { return "rebuild " + s.Name }

func (s *Server) duplicate() Fault {
	if s.SameAs == "" {
		return Fault{}
	}
	return Fault{"same_server", "it is the same server as " + s.SameAs, "remove " + s.Name + " from the configuration"}
}

func (s *Server) incomplete() Fault {
	if s.Rebuilding == "" {
		return Fault{}
	}
	return Fault{"rebuilding", s.Rebuilding, "wait for the rebuild to end, or restart it"}
}

// ReusedGTIDs is the fault of a Suspect server; otherwise the zero Fault.
func (s *Server) ReusedGTIDs() Fault {
	if !s.Suspect {
		return Fault{}
	}
	return Fault{"reused_gtids",
		"the data of " + s.Name + " may differ: it had a replication filter, or " +
			"the primary may have reused its GTIDs, after a restart or after a reset-replication that left it out",
		s.rebuild()}
}

func (s *Server) errant(primary *Server) Fault {
	if own := ownErrant(s, primary); own != "" {
		return Fault{"errant", "it has errant transactions that the primary never had: " + own, "see docs/runbooks/errant.md"}
	}
	return Fault{}
}

func (s *Server) lacksOwn(lost string) Fault {
	if lost != "" {
		return Fault{"lacks_own", "it lacks transactions that originated on it: " + lost, s.rebuild()}
	}
	return Fault{}
}
