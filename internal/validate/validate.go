// Package validate has the rules for the configuration of a cluster, which the configuration file and monitor.New
// share. Findings name the keys of the file; Finding.ForGo translates them.
package validate

import (
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Cluster is a configuration. A zero value stands for the default.
type Cluster struct {
	ID, Key, MonitorName                string
	Quorum                              election.Mode
	Flavor                              topology.Flavor
	Interval, Timeout, WaitTimeoutFloor time.Duration
	Passive                             bool
	Servers                             []topology.Settings
	Policy                              operation.Policy
	// OwnRebuilder is true if the program copies servers itself.
	OwnRebuilder bool
}

// Severity says who refuses a configuration.
type Severity uint8

// Severities.
const (
	// Unusable is refused by the file and the library. A new rule for a released field is never Unusable, because a program that
	// has started with a value must still start with it.
	Unusable Severity = iota
	// Doubtful is refused in the file. The library only warns, because programs have run with it.
	Doubtful
	// Advice is a warning in the file.
	Advice
)

// NoServer is the Server of a finding about the whole cluster.
const NoServer = -1

// Finding is a broken rule. It never repeats an address, which may be a data source name with a password.
type Finding struct {
	Severity Severity
	// Server is the index in Cluster.Servers, or NoServer.
	Server int
	// Key is "" for the cluster or server as a whole.
	Key          string
	Text, Remedy string
	// Reads are the other keys that the rule depends on. If the file has an unreadable one, the finding is a mere consequence.
	Reads []string
}

// Check applies all rules that need no I/O.
func Check(c Cluster) []Finding {
	k := checker{Cluster: c}
	k.members()
	k.values()
	k.policy()
	return k.found
}

// checker collects findings.
type checker struct {
	Cluster
	found []Finding
}

func (k *checker) add(severity Severity, key, text, remedy string, reads ...string) {
	k.addAt(NoServer, severity, key, text, remedy, reads...)
}

func (k *checker) addAt(server int, severity Severity, key, text, remedy string, reads ...string) {
	k.found = append(k.found, Finding{severity, server, key, text, remedy, reads})
}

func unusableIf(cannotWork bool) Severity {
	if cannotWork {
		return Unusable
	}
	return Doubtful
}
