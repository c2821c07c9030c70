package advertise

import (
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/topology"
)

// rivalOf returns the member that may have confirmed commits alone which a server lacks, or nil.
func rivalOf(s Input, name string) *topology.Server {
	if i := s.Index(name); i >= 0 {
		for _, reason := range (evidence.Scene{Servers: s.Servers, Graph: s.Graph}).Unrivalled(i, s.Alone) {
			if rival := s.Server(reason.Server); rival != nil {
				return rival
			}
		}
	}
	return nil
}

// permitted returns the member that may confirm commits alone, or nil.
func permitted(s Input) *topology.Server {
	for i := range s.Servers {
		if s.Alone.Permits(s.Servers[i].Name) {
			return &s.Servers[i]
		}
	}
	return nil
}

// preferAlone chooses the server that the row "alone" names. Under majority_of_running, a monitor can have led a replaced
// primary through a whole partition, so this rule also overrules what the monitor remembers.
func (m *memory) preferAlone(s Input, c topology.Choice) topology.Choice {
	rival := rivalOf(s, c.Name)
	if c.Name == "" { // as when both have restarted, and only the commits that were never confirmed set the former primary apart
		rival = permitted(s)
	}
	switch {
	case rival == nil, s.Moving:
		return c
	case !rival.Up() && (m.led || !c.Usable):
		return c // it confirms nothing without its partner, and is not reopened
	case !rival.Up() && c.Name == s.Recorded && len(topology.Acknowledgers(s.Servers, s.Graph, s.Index(c.Name))) > 0:
		return c // it has a third server, so the copy is from an earlier time, as in a restored backup
	case !rival.Up():
		return topology.Choice{Name: rival.Name, Reason: rival.Name + ", which has been allowed to confirm commits alone, does not answer"}
	case len(s.Graph.Follows(s.Index(rival.Name))) > 0:
		return c // it was not promoted after all, or has been demoted
	}
	m.led = m.led && m.current == rival.Name
	if named := topology.ChoosePrimary(s.Servers, s.Graph, rival.Name); named.Name == rival.Name {
		return named
	}
	return topology.Choice{Name: rival.Name, Reason: rival.Name + " has been allowed to confirm commits alone, and takes no writes"}
}
