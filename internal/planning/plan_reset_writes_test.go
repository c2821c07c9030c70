package planning

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// probedFirst makes a server's answer older than the other servers' probes.
func probedFirst(s *topology.Server) {
	s.SentAt, s.DoneAt = s.SentAt-20*time.Millisecond, s.DoneAt-20*time.Millisecond
}

func TestResetUnderWrites(t *testing.T) {
	t.Parallel()
	sealed := func(s *topology.Server) { s.ReadOnly = topology.Yes }
	farBehind := link(func(r *topology.Replication) { r.Seconds = 3600 })
	ahead, behind := applied("0-1-101"), applied("0-1-90")
	mysql := server(1, executed(oneUUID, oneUUID+":1-5"))
	errant := executed(twoUUID, oneUUID+":1-7,"+twoUUID+":1")
	for name, x := range map[string]struct {
		servers []topology.Server
		to      string
		differs bool
	}{
		"a newer probe of a replica": {servers: list(server(1), replica(2, 1, ahead))},
		"the same on MySQL":          {servers: list(mysql, replica(2, 1, executed(twoUUID, oneUUID+":1-7")))},
		"a target that catches up":   {servers: list(server(1), replica(2, 1, behind), replica(3, 1, ahead)), to: "s2"},

		"a replica's own write on MySQL": {servers: list(mysql, replica(2, 1, errant)), differs: true},
		"a replica that was refused":     {servers: list(server(1), replica(2, 1, ahead, threads("No", "Yes"))), differs: true},
		"a primary without writes":       {servers: list(server(1, sealed), replica(2, 1, ahead)), differs: true},
		"a target that has stopped":      {servers: list(server(1), replica(2, 1, behind, threads("No", "No"))), to: "s2", differs: true},
		"a target that is far behind":    {servers: list(server(1), replica(2, 1, behind, farBehind)), to: "s2", differs: true},
	} {
		_, err := PlanReset(cluster(x.servers...), policy(), Request{Kind: operation.ResetReplication, To: x.to})
		if x.differs {
			require.ErrorContains(t, err, " has applied ", name)
		} else {
			require.NoError(t, err, name)
		}
	}
}

// The plan cannot tell such a replica from one whose probe is newer.
func TestResetIsUndoneIfAReplicaStaysAhead(t *testing.T) {
	t.Parallel()
	for force, outcome := range map[bool]string{false: operation.Undone, true: operation.Done} {
		f := newFake(t, server(1, strong), replica(2, 1))
		run := f.start(policy(), Request{Kind: operation.ResetReplication, Force: force})
		f.drive(run, func() bool { return f.firstSent("STOP SLAVE") >= 0 })
		applied("0-1-101")(f.server("s2"))
		received("0-1-101")(f.server("s2"))
		f.drive(run, nil)
		require.Equal(t, outcome, run.Record.Outcome, run.Record.Detail)
		if !force {
			require.Contains(t, run.Record.Detail, "s2 has applied 0-1-101, and s1 only 0-1-100")
			require.Negative(t, f.firstSent("RESET"))
		}
	}
}
