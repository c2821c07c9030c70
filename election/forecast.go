package election

import (
	"slices"

	"github.com/lockstep-ha/lockstep/locks"
)

// TallyWithout counts the votes as they would be after the loss of one server. Free is what a monitor
// could hold then: every lock but those of connections that are no monitors.
func TallyWithout(mode Mode, servers []Server, lost string) Tally {
	if mode == None {
		return Tally{Mode: None}
	}
	servers = slices.Clone(servers)
	for i := range servers {
		switch s := &servers[i]; {
		case s.Name == lost:
			s.Row, s.Full = locks.Row{}, false
		case !s.Row.ServerLock.Forged():
			s.Row.ServerLock = locks.Lock{State: locks.Free}
		}
	}
	return count(Config{Mode: mode}, nil, Observation{Servers: servers}, false)
}
