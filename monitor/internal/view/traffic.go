package view

import "time"

// DrainTime is how long a session may begin new work once a switchover holds new clients.
const DrainTime = time.Second

// Traffic is the state of something that sends clients to the servers of a view.
type Traffic struct {
	// Unused is true while it has no way to get clients, so that nothing waits for it.
	Unused bool
	// Drained is the server of View.Drain once it has followed the Hold, and "" otherwise.
	Drained string
	Ports   []PortView
	// Connections counts its connections by the name of the server.
	Connections map[string]int
	// Faults are added to those of the view. The other monitors learn of hook_failed and reload_failed.
	Faults []FaultView
	// Unheard is true while all hooks that get this monitor's alarms have failed. Another monitor then raises the alarm for that.
	Unheard bool
}
