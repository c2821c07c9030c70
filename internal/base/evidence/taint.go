package evidence

import "github.com/lockstep-ha/lockstep/topology"

// Taint is the set of reasons why a server must stay unused, however healthy it looks. The zero value is no reason.
type Taint uint8

// The reasons.
const (
	// Duplicate is a second entry for a server that is already listed.
	Duplicate Taint = 1 << iota
	// Incomplete data is being replaced or undone, or such an operation has not ended well.
	Incomplete
	// Differs means that the rows may differ from the primary's although the GTIDs do not show it.
	Differs
	// Errant means that the GTIDs show a history other than the primary's.
	Errant
	// Barred servers are joining or leaving, unknown to another monitor, not checked yet, damaged, or detached after a filter.
	Barred
	// Overruled servers had more when an operator forced the choice of the primary. What they have does not count.
	Overruled
)

// Absent are the taints of a server that takes no part in the cluster.
const Absent = Duplicate | Incomplete

// Void are the taints of a server whose transactions prove nothing about the cluster's history.
const Void = Absent | Overruled

// Unusable are the taints of a server whose rows must not be read or built upon.
const Unusable = Absent | Differs

// Has reports whether there is any of some taints.
func (t Taint) Has(some Taint) bool { return t&some != 0 }

// TaintOf returns the taints of a server. With a nil primary, it leaves out those that need a comparison.
func TaintOf(s, primary *topology.Server) (t Taint) {
	for _, f := range s.Taints(primary) {
		t |= taintOf(s, f)
	}
	if s.Overruled {
		t |= Overruled
	}
	return t
}

// Tainted returns the objections that some of a server's taints raise. Overruled raises none: such a server does not
// replicate from the primary, which rules out every use.
func Tainted(s, primary *topology.Server, some Taint) (v Verdict) {
	for _, f := range s.Taints(primary) {
		if t := taintOf(s, f); t.Has(some) {
			v = append(v, Reason{Code: f.Code, Server: s.Name, Text: f.Text, Remedy: f.Remedy, Overridable: !t.Has(Absent)})
		}
	}
	return v
}

func taintOf(s *topology.Server, f topology.Fault) Taint {
	switch f.Code {
	case "same_server":
		return Duplicate
	case "rebuilding":
		return Incomplete
	case "errant", "lacks_own":
		return Errant
	case s.Barred.Code:
		return Barred
	}
	return Differs
}
