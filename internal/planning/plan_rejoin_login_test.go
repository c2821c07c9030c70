package planning

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestPlanLogin(t *testing.T) {
	t.Parallel()
	waits := func(s *topology.Server) { s.SemiSync.PrimaryOn = true }
	acks := func(s *topology.Server) { s.SemiSync.ReplicaOn = true }
	lags := func(s *topology.Server) { s.Replication[0].Seconds = 40 }
	delayed := func(s *topology.Server) { s.Replication[0].Seconds, s.Replication[0].Delay = 3600, 3600 }
	connecting := func(s *topology.Server) { s.Replication[0].IO = "Connecting" }
	onMySQL := executed(twoUUID, oneUUID+":1-100")
	for name, x := range map[string]struct {
		s1, s2, s3 []change
		unproven   bool
		oldest     string
		refusal    string
		second     string // the step after the IO thread has stopped
	}{
		"asynchronous":           {second: "wait: it has applied all"},
		"another acknowledger":   {s1: []change{waits}, s2: []change{acks}, s3: []change{acks}, second: "wait: it has applied all"},
		"last acknowledger":      {s1: []change{waits}, s2: []change{acks}, refusal: codeNoAcknowledger},
		"the other reconnects":   {s1: []change{waits}, s2: []change{acks}, s3: []change{acks, connecting}, refusal: codeNoAcknowledger},
		"two are needed":         {s1: []change{waits, func(s *topology.Server) { s.SemiSync.WaitCount = 2 }}, s2: []change{acks}, s3: []change{acks}, refusal: codeNoAcknowledger},
		"password is not proven": {unproven: true, refusal: "login_refused"},
		"lagging":                {s2: []change{lags}, refusal: "lagging"},
		"lagging MySQL":          {s2: []change{onMySQL, lags}, second: "CHANGE REPLICATION SOURCE TO SOURCE_USER"},
		"delayed":                {s2: []change{delayed}, second: "wait: another replica has applied"},
		"delayed and purged":     {s2: []change{delayed}, oldest: "0-1-150", refusal: "gtid"},
	} {
		c := cluster(server(1, x.s1...), replica(2, 1, x.s2...), replica(3, 1, x.s3...))
		c.OldLogins = map[string]OldLogin{"s2": {Source: "s1", Replaceable: !x.unproven}}
		plan, err := PlanRejoin(c, policy(), Request{Kind: operation.Rejoin, To: "s2", Automatic: true},
			History{Oldest: position(x.oldest), Known: true})
		if x.refusal != "" {
			refused, ok := errors.AsType[*operation.RefusedError](err)
			require.True(t, ok, name)
			require.Equal(t, x.refusal, refused.Refusals[0].Code, name)
			continue
		}
		require.NoError(t, err, name)
		require.Contains(t, plan.Steps[0].Statement, "IO_THREAD", name)
		require.NotEmpty(t, plan.Steps[0].Undo, name)
		require.Contains(t, plan.Steps[1].Statement, x.second, name)
		for _, step := range plan.Steps {
			require.NotContains(t, step.Statement, secret, name)
		}
	}
}

func TestNewPasswordKeepsTheHeartbeatPeriod(t *testing.T) {
	t.Parallel()
	c := cluster(server(1), replica(2, 1, link(func(r *topology.Replication) { r.HeartbeatPeriod = second / 4 })))
	c.OldLogins = map[string]OldLogin{"s2": {Source: "s1", Replaceable: true}}
	plan, err := PlanRejoin(c, policy(), Request{Kind: operation.Rejoin, To: "s2"}, History{Known: true})
	require.NoError(t, err)
	require.Contains(t, plan.String(), "MASTER_HEARTBEAT_PERIOD=0.25")
}

func TestReplaceLogin(t *testing.T) {
	t.Parallel()
	failing := func(changes ...change) Cluster {
		deadCA := func(s *topology.Server) { s.NeedsLogin, s.Replication[0].IOErrno = true, 2026 }
		return cluster(server(1), replica(2, 1, append([]change{lost, overTLS, deadCA}, changes...)...))
	}
	plan := func(c Cluster) string {
		c.Servers[0].SentAt = c.Servers[1].DoneAt
		plan, err := PlanRejoin(c, policy(), Request{Kind: operation.Rejoin, To: "s2", Automatic: true}, History{Known: true})
		if err != nil {
			return err.Error()
		}
		return plan.String()
	}
	require.Regexp(t, "(?s)IO_THREAD.*it has applied all.*MASTER_USER.*MASTER_SSL=1", plan(failing()))
	require.Regexp(t, "MASTER_PORT=3306, MASTER_SSL=1", plan(failing(func(s *topology.Server) { s.PreferOwnLogin = topology.Yes })))
	require.Contains(t, plan(failing(threads("No", "Yes"), func(s *topology.Server) { s.StoppedByHand = true })), "an operator")
	require.False(t, LoginOutdated(failing(threads("Connecting", "No")), 1))
	require.False(t, LoginOutdated(failing(link(func(r *topology.Replication) { r.Received = position("0-1-101") })), 1))

	clearText := failing(link(func(r *topology.Replication) { r.TLS, r.IOErrno, r.Received = false, 1045, position("0-1-101") }))
	clearText.TLS = true
	require.Contains(t, plan(clearText), "has to apply its relay log")

	c := failing(executed(twoUUID, oneUUID+":1-100"))
	executed(oneUUID, oneUUID+":1-100")(&c.Servers[0])
	require.Regexp(t, "(?s)STOP REPLICA IO_THREAD.*SOURCE_SSL=1", plan(c))
	require.NotContains(t, plan(c), "STOP REPLICA FOR", "the applier keeps the relay log")
}
