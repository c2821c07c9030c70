package planning

import (
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// errantRecheck repeats errantCheck before a repointing is sent again. A replica that has restarted meanwhile has
// reconnected to the former primary, and MySQL would let it follow the new one with whatever it received there.
type errantRecheck struct {
	primary string
	// stop is sent instead of the repointing, so that the replica acknowledges nothing more to the former primary.
	stop statement
}

// withErrantRecheck adds the recheck to the repointing among the steps of a MySQL replica.
func withErrantRecheck(steps []Step, s, to topology.Server, channel string) []Step {
	for i := range steps {
		if st, ok := steps[i].action.(statement); ok && st.repoints && s.Flavor == topology.MySQL {
			st.recheck = &errantRecheck{to.Name, statement{sql: []string{dialect.Of(s).StopReceiving(channel)}, async: true}}
			steps[i].action = st
		}
	}
	return steps
}

// finding says why the replica must not follow; "" if it may.
func (r *errantRecheck) finding(c Cluster, s topology.Server) string {
	primary, _ := c.server(r.primary)
	if errant := c.eventuallyErrant(s, primary); !errant.IsEmpty() {
		return s.Name + " has transactions that " + r.primary + " never had, " + errant.String() + ": it does not follow"
	}
	return ""
}
