package semisync

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestProofThatAReplicaIsAsynchronous(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		then    func([]topology.Server)
		report  *Report
		proven  bool
		unknown int
	}{
		"the primary dies":      {then: func(s []topology.Server) { s[0].Evidence = topology.Refused }, proven: true},
		"its variable is set":   {then: func(s []topology.Server) { s[2].SemiSync.ReplicaOn = true }},
		"it goes unobserved":    {then: func(s []topology.Server) { s[2].Evidence = topology.TimedOut }},
		"semi-sync is weakened": {then: func(s []topology.Server) { s[0].SemiSync.WaitNoReplica = false }},
		"its status is on":      {report: &Report{Clients: 1}},
		"the primary fell back": {report: &Report{Clients: 1, Asynchronous: []string{"s3"}, FellBack: true}},
		"a stranger connects":   {report: &Report{Clients: 2, Asynchronous: []string{"s3"}}, unknown: 1},
	} {
		var servers []topology.Server
		for i, name := range []string{"s1", "s2", "s3"} {
			servers = append(servers, topology.Server{Settings: topology.Settings{Name: name}, Evidence: topology.Answered, EverSeen: true,
				ServerID: uint64(i + 1), SemiSync: topology.SemiSync{ReplicaOn: i == 1}, Replication: []topology.Replication{{SourceServerID: 1, IO: "Yes"}}})
		}
		servers[0].Replication = nil
		servers[0].SemiSync = topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
		var tracker Tracker
		tracker.Observe(servers, 0, &Report{Clients: 1, Asynchronous: ToAsk(servers, 0)})
		require.Contains(t, tracker.AsynchronousSince(), "s3")
		if x.then != nil {
			x.then(servers)
		}
		tracker.Observe(servers, 0, x.report)
		require.Equal(t, x.proven, len(tracker.AsynchronousSince()) == 1, name)
		require.Equal(t, x.unknown, tracker.UnknownClients(), name)
	}
}

func TestCountExpiresOnlyWhileThePrimaryAnswers(t *testing.T) {
	t.Parallel()
	lossless := topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
	var tracker Tracker
	known := func(at time.Duration, e topology.Evidence, report *Report) bool {
		tracker.Observe([]topology.Server{{Settings: topology.Settings{Name: "s1"}, Evidence: e, SentAt: at, SemiSync: lossless}}, 0, report)
		return tracker.AllKnown()
	}
	require.True(t, known(time.Hour, topology.Answered, &Report{}))
	require.True(t, known(time.Hour+countLife, topology.Answered, nil))
	require.True(t, known(2*time.Hour, topology.TimedOut, nil))
	require.False(t, known(3*time.Hour, topology.Answered, nil))
	require.False(t, known(4*time.Hour, topology.TimedOut, nil))
	require.True(t, known(5*time.Hour, topology.Answered, &Report{}))
}

func TestReplicaDisconnectsAfterTheCount(t *testing.T) {
	t.Parallel()
	lossless := topology.SemiSync{Known: true, PrimaryOn: true, Timeout: 1000 * time.Hour, WaitPoint: "AFTER_SYNC", WaitNoReplica: true}
	var tracker Tracker
	known := func(at time.Duration, io string, clients int) bool {
		tracker.Observe([]topology.Server{
			{Settings: topology.Settings{Name: "s1"}, Evidence: topology.Answered, EverSeen: true, ServerID: 1, SentAt: at, SemiSync: lossless},
			{Settings: topology.Settings{Name: "s2"}, Evidence: topology.Answered, EverSeen: true, ServerID: 2,
				SemiSync: topology.SemiSync{ReplicaOn: true}, Replication: []topology.Replication{{SourceServerID: 1, IO: io}}},
		}, 0, &Report{Clients: clients, Connected: 1})
		return tracker.AllKnown()
	}
	require.False(t, known(0, "Connecting", 1), "an ambiguous count is no proof")
	require.True(t, known(0, "Yes", 1))
	require.True(t, known(countLife, "Connecting", 1), "the earlier proof holds")
	require.False(t, known(countLife+time.Second, "Connecting", 1), "the earlier proof is not extended")
	require.True(t, known(time.Hour, "Yes", 1))
	require.False(t, known(time.Hour, "Connecting", 2), "a stranger is connected")
}
