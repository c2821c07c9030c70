package view

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/topology"
)

// Setback is the error with which the last failover has ended. It is the zero value if there is none, or if it no longer applies.
type Setback struct {
	Step, Server string
	// Error may quote a server, so it must not become part of a remedy.
	Error string
	// Lacks names the privileges whose lack has caused the error, and their servers; "" if there is another cause.
	Lacks string
	// Remedy is "" if the monitor knows none.
	Remedy string
}

// addSetback replaces the advice to wait. The cause goes into Happened, which is the part that status never leaves out.
func (v diagnoser) addSetback(d *Diagnosis) {
	b := v.facts.Outage.Setback
	if b.Step == "" {
		return
	}
	failure := fmt.Sprintf("at the step %s on %s: %s", b.Step, b.Server, b.Error)
	if b.Lacks == "" {
		d.Happened = sentences(d.Happened, v.sentence("the last failover failed "+failure))
	} else {
		d.Code, d.Happened = topology.CodeCannotOperate, sentences(d.Happened, "Failovers fail: the monitor lacks "+b.Lacks+".")
		d.Means = sentences(v.sentence("the last one failed "+failure), d.Means)
	}
	switch r := v.Operations.Running; {
	case r != nil && r.Remedy != "": // it does not get as far as that step
	case b.Remedy != "":
		d.Action, d.Command = v.capital(b.Remedy), ""
	case d.passes || d.Action == "":
		d.Action = "Remove that cause on " + b.Server + "; see docs/runbooks/no-failover.md"
	}
	d.passes = false
}
