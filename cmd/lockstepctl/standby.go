package main

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/monitor"
)

// standbyStatus is the status line of a cluster that only replicates from elsewhere.
func standbyStatus(v monitor.View) statusLine {
	l := statusLine{Cluster: v.Cluster, Faults: len(v.Faults),
		Text: fmt.Sprintf("a standby of %s, %s", v.Standby.Source, serversRunning(v.Servers))}
	if v.Health != monitor.HealthOK {
		l.health, l.Text = warnHealth, l.Text+". "+firstDiagnosis(v)
	}
	l.Status = l.health.String()
	return l
}

// standbyVerdict takes the place of the verdict on a failover.
func standbyVerdict(s *monitor.StandbyView) string {
	return clean(fmt.Sprintf("Standby: %s replicates from %s. No server takes writes until you promote one with lockstepctl recover; "+
		"see docs/setup/standby.md.", s.Server, s.Source))
}
