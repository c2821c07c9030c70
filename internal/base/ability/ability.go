// Package ability names what the simulation does not model, and what a monitor that only routes does without.
package ability

// Set is a set of abilities. Only abilities whose absence changes a decision are named.
type Set uint16

// The abilities, each with the method of a fleet that provides it.
const (
	Side       Set = 1 << iota // Look
	Login                      // LogInAsReplica
	ProxyLogin                 // LogInThroughProxy
	LoginAges                  // LoginAges
	Locks                      // InspectLocks
	Writes                     // ProbeWrite
	Lengthy                    // Lengthy
	Status                     // Report
	Resize                     // Resize
	Reports                    // SetReport and ReportSignals
)
