package monitor

import (
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

const (
	codeDenied = "access_denied"
	sameAs     = "the same as for "
)

// adviseOnDenials gives the remedy once if several servers deny the monitor's login and none accepts it.
// They have hardly all been reinstalled, as a single server may have been.
func adviseOnDenials(v *View, servers []topology.Server) {
	accepts := func(s topology.Server) bool { return s.Up() && !v.hasFault(s.Name, codeDenied) }
	if slices.ContainsFunc(servers, accepts) || len(v.faultsWith(codeDenied)) < 2 {
		offerReinstall(v, servers)
		return
	}
	var first *FaultView
	for i := range v.Faults {
		f := &v.Faults[i]
		if f.Code != codeDenied {
			continue
		}
		switch {
		case first == nil:
			first = f
		case f.Remedy == first.Remedy:
			f.Remedy = sameAs + first.Server
		}
	}
}

func (v *View) deniedEverywhere() bool {
	other := func(s ServerView) bool { return s.Evidence != topology.AccessDenied.String() }
	return len(v.Servers) > 0 && !slices.ContainsFunc(v.Servers, other)
}

// lockedOut is the cause of an outage if every server denies the monitor's login. It returns no faults otherwise.
func (v *View) lockedOut() (Diagnosis, []FaultView) {
	denials := v.faultsWith(codeDenied)
	if len(denials) == 0 || !v.deniedEverywhere() {
		return Diagnosis{}, nil
	}
	first := denials[0]
	explained := slices.DeleteFunc(denials, func(f FaultView) bool { return f != first && f.Remedy != sameAs+first.Server })
	return Diagnosis{Code: codeDenied, Happened: "Every server denies the monitor's login.", Means: v.sentence(first.Text),
		Action: v.capital(first.Remedy)}, explained
}
