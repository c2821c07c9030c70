package view

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// codeIsolated is the cause of an outage in which the primary is published, and this monitor has no read lease.
const codeIsolated = "requests_held"

// diagnoseIsolation says why no replica renews the read lease, and returns the fault that it has explained, if any.
func (v diagnoser) diagnoseIsolation() (Diagnosis, []FaultView) {
	primary := v.Primary.Name
	d := Diagnosis{Code: codeIsolated, Server: primary}
	if s := v.server(v.facts.Supply.Unheard); s != nil && !s.outOfReach() {
		d.Happened, d.Means, d.Action = s.mayHaveTakenOver(), whyNotAlone(primary), v.capital(evidence.UnheardRemedy(s.Name, primary))
		return d, nil
	}
	var silent []string
	for _, s := range v.Servers {
		if s.silent() && s.Name != primary && !slices.Contains(s.State, topology.LabelWitness) {
			silent = append(silent, s.Name)
		}
	}
	d.Happened = sentences(v.silenceOf(silent), "No replica confirms to this monitor that "+primary+" is still the primary.")
	if len(silent) == 0 {
		d.Action = "Let a replica replicate from " + primary + "; see docs/runbooks/no-failover.md#all-commits-hang"
		return d, nil
	}
	for _, name := range silent {
		if denial := v.denialOf(name); denial.Remedy != "" {
			d.Action = v.capital(denial.Remedy)
			return d, []FaultView{denial}
		}
	}
	d.Action = "Let the host of this monitor reach " + human.List(silent, "or") +
		": repair the network or the firewall, or start the server."
	return d, nil
}

func (s ServerView) mayHaveTakenOver() string { return s.silence() + ", and may be the primary now." }

func whyNotAlone(primary string) string {
	return "Two servers cannot tell a failure from a broken network, so " + primary + " does not go on alone."
}
