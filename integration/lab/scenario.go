package main

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// scenario is a fault and what must hold in it.
type scenario struct {
	// name is for the command line, title for people.
	name, title string
	// fault says what is done, must what has to hold besides that no acknowledged
	// row is lost and that never two servers take writes.
	fault, must string
	// network puts every server and monitor into a network namespace; with wires
	// their packets can be delayed and lost, with names servers are known by names.
	network, wires, names bool
	// nameServers is how many of them resolve those names; with none, each host has them in /etc/hosts.
	nameServers int
	// jumboFrames makes large transfers through the wires cheaper.
	jumboFrames bool
	// sharedHosts spreads the monitors over the hosts of the servers.
	sharedHosts bool
	// limit replaces runLimit, if set.
	limit time.Duration
	// monitors is how many there are; the first is the primary monitor.
	monitors int
	// config are lines that replace or add to those that init writes; @DIR@ is the
	// directory of the run.
	config []string
	// delayed is the number of a server that is behind by intent, 0 for none.
	delayed int
	// fourth is true where there is one server more than the usual three.
	fourth bool
	// sites has the site of each server, for init, and decides their number.
	sites []string
	// pair leaves two servers, for which init writes majority_of_running.
	pair bool
	// async prepares the servers without semi-sync.
	async bool
	// stuck is true if the former primary hangs long after the fault, so that no operator waits for a flashback.
	stuck bool
	// baseline runs the programs of -baseline.
	baseline bool
	// prepare makes what the servers need before they are started.
	prepare func(w *world) error
	// server changes the options of a server.
	server func(w *world, i int, o *serverOptions)
	// populate runs before replication is set up, and age before the monitors start.
	populate, age func(ctx context.Context, w *world) error
	// do brings the fault about, and ends it.
	do func(ctx context.Context, w *world) error
	// after checks what must hold when all is well again.
	after func(ctx context.Context, w *world) error
	// cleanup removes what do and server have left outside of the run's directory.
	cleanup func(w *world) error
	// moves is how often the primary may be moved: at least and at most.
	moves [2]int
}

var (
	once       = [2]int{1, 1} // the primary must be replaced
	never      = [2]int{0, 0} // the primary must stay
	atMostOnce = [2]int{0, 1}
)

// size is the number of servers.
func (s scenario) size() int {
	switch {
	case len(s.sites) > 0:
		return len(s.sites)
	case s.pair:
		return 2
	case s.fourth:
		return servers + 1
	}
	return servers
}

// moved checks the servers that took writes.
func (s scenario) moved(path []string) error {
	moves := len(path) - 1
	if moves < s.moves[0] || moves > s.moves[1] {
		return fmt.Errorf("the primary changed %d times (%v), expected %d to %d", moves, path, s.moves[0], s.moves[1])
	}
	return nil
}

// scenarios returns all, in the order of the reports.
func scenarios() []scenario {
	return slices.Concat(serverScenarios(), loadScenarios(), partitionScenarios(), siteScenarios(), recoverScenarios(), lossScenarios(),
		linkScenarios(), nameServerScenarios(), dataScenarios(), stallScenarios(), setupScenarios())
}

func find(name string) (scenario, bool) {
	for _, s := range scenarios() {
		if s.name == name {
			return s, true
		}
	}
	return scenario{}, false
}
