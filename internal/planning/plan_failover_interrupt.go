package planning

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// logsInAtStop reports whether the IO thread of a replica connects to its source once more before it ends.
func logsInAtStop(s *topology.Server) bool {
	return s.Flavor == topology.MariaDB && evidence.MayAcknowledge(s)
}

// canInterruptLogin reports whether serversql.KillIOThread saves the wait for that login.
func canInterruptLogin(s *topology.Server) bool {
	connected := len(s.Replication) == 1 && s.Replication[0].IO == "Yes"
	return logsInAtStop(s) && connected && !s.NoSpace && !dialect.Of(*s).StopAwaitsConnect()
}

// revokeIO is stopIO for a revocation, in which the time that it takes adds to the outage.
func (f *failoverPlanner) revokeIO(s topology.Server, channel string) statement {
	stop := stopIO(s, channel)
	stop.patience = stopPatience
	// If the primary answered, the killed thread would end at once, and the next steps could overtake the STOP.
	if d := dialect.Of(s); f.from.Evidence == topology.TimedOut && canInterruptLogin(&s) {
		stop.sql = d.Hurried(serversql.KillIOThread, d.StopReceiving(channel))
	}
	return stop
}

// revocationTakes is about how long the replicas take to leave a silent primary.
func (c Cluster) revocationTakes() time.Duration {
	const statements, login = 200 * time.Millisecond, time.Second
	waits := func(i int) bool { return logsInAtStop(&c.Servers[i]) && !canInterruptLogin(&c.Servers[i]) }
	if slices.ContainsFunc(c.Graph.Replicas(c.Primary, false), waits) {
		return statements + login
	}
	return statements
}
