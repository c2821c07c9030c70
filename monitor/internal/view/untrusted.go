package view

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/topology"
)

// untrustedLocks sums up the locks of untrusted accounts, if they keep the monitors from electing one of them or
// from publishing the primary.
func untrustedLocks(v *View) (f FaultView, blocking bool) {
	elected := v.Monitor.Primary || slices.ContainsFunc(v.Monitors, func(p PeerView) bool { return p.Primary })
	var texts, remedies []string
	for _, s := range v.Servers {
		wouldBePrimary := s.ReadOnly != nil && !*s.ReadOnly && s.Source == ""
		for _, fault := range v.Faults {
			serverLock := fault.Code == topology.CodeForgedServerLock
			inTheWay := (serverLock && !elected) || (v.Primary == nil && wouldBePrimary && (serverLock || fault.Code == topology.CodeForgedPrimaryLock))
			if fault.Server == s.Name && inTheWay && !slices.Contains(remedies, fault.Remedy) {
				f.Code, texts, remedies = fault.Code, append(texts, fault.Text), append(remedies, fault.Remedy)
			}
		}
	}
	if len(texts) == 0 || v.Monitor.Majority.Mode == election.None {
		return f, false
	}
	f.Text, f.Remedy = strings.Join(texts, "; "), mergeRemedies(remedies)
	return f, true
}

// mergeRemedies puts the KILL statements of several faults first, and states each alternative once.
func mergeRemedies(remedies []string) string {
	var kills, rest []string
	for _, remedy := range remedies {
		kill, other, _ := strings.Cut(remedy, ", ")
		if kills = append(kills, kill); !slices.Contains(rest, other) {
			rest = append(rest, other)
		}
	}
	return strings.Join(append(kills, rest...), ", ")
}
