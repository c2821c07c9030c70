package rolling

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// beforeStop is a healthy cluster whose primary is s1.
func beforeStop() monitor.View {
	up := topology.Answered.String()
	return monitor.View{
		Cluster: "main", Primary: &monitor.Endpoint{Name: "s1"},
		Monitor: monitor.MonitorView{Majority: election.Tally{Running: 3, Needed: 2}},
		Servers: []monitor.ServerView{
			{Name: "s1", Evidence: up, ReadOnly: new(false)},
			{Name: "s2", Evidence: up, ReadOnly: new(true), Source: "s1"},
			{Name: "s3", Evidence: up, ReadOnly: new(true), Source: "s1"},
		},
	}
}

func TestWhichStopNeedsASwitchover(t *testing.T) {
	t.Parallel()
	const paused = "automatic operations are paused"
	running := func(kind operation.Kind) func(*monitor.View) {
		return func(v *monitor.View) {
			v.Primary, v.Operations.Running = nil, &monitor.RunningView{Kind: kind, From: "s1", To: "s2"}
			v.Operations.Failed = kind == operation.Failover
		}
	}
	for name, tc := range map[string]struct {
		server   string
		change   func(*monitor.View)
		needless string
		err      error
	}{
		"the primary":      {server: "s1"},
		"a replica":        {server: "s2", needless: "s2 is not the primary"},
		"an unknown name":  {server: "s9", err: cmderr.ErrUsage},
		"a pause":          {server: "s1", change: func(v *monitor.View) { v.Operations.Paused = "yes" }, needless: paused},
		"a busy primary":   {server: "s1", change: func(v *monitor.View) { v.Servers[0].Evidence = topology.TimedOut.String() }},
		"a takeover":       {server: "s1", change: func(v *monitor.View) { v.Primary = nil }},
		"a ring's head":    {server: "s1", change: func(v *monitor.View) { v.Primary, v.Servers[0].Source = nil, "s2" }},
		"a lone replica":   {server: "s2", change: func(v *monitor.View) { v.Primary = nil }, needless: "s2 is not the primary"},
		"a lone primary":   {server: "s1", change: func(v *monitor.View) { v.Monitor.Majority.Running = 1 }, err: cmderr.ErrRefused},
		"a dead primary":   {server: "s1", change: func(v *monitor.View) { v.Servers[0].Evidence = "refused" }, err: cmderr.ErrRefused},
		"a fenced primary": {server: "s1", change: running(operation.Failover), err: cmderr.ErrRefused},
		"its successor":    {server: "s2", change: running(operation.Failover), err: errUnderWay},
		"a moving primary": {server: "s1", change: running(operation.Switchover), err: errUnderWay},
		"its target":       {server: "s2", change: running(operation.Switchover), err: errUnderWay},
		"a bystander":      {server: "s3", change: running(operation.Switchover), needless: "s3 is not the primary"},
		"a wait for a lagging target": {server: "s1", change: func(v *monitor.View) {
			v.Operations.Running = &monitor.RunningView{Kind: operation.Switchover, From: "s1", To: "s2"}
		}},
		"maintenance": {server: "s1", needless: "s1 is in maintenance",
			change: func(v *monitor.View) { v.Servers[0].State = []string{topology.LabelMaintenance} }},
		"a standby": {server: "s1", needless: "s1 is not the primary",
			change: func(v *monitor.View) { v.Primary, v.Standby = nil, &monitor.StandbyView{} }},
	} {
		v := beforeStop()
		if tc.change != nil {
			tc.change(&v)
		}
		needless, err := needsNoSwitchover(&v, tc.server)
		require.Equal(t, tc.needless, needless, name)
		require.ErrorIs(t, err, tc.err, name)
	}
}

func TestVacatingWaitsOnlyForWhatPasses(t *testing.T) {
	t.Parallel()
	const limit = 40 * time.Second
	problem := func(code string, refusals ...string) error {
		p := &apiclient.Problem{Status: http.StatusConflict, Problem: api.Problem{Code: code, Error: code}}
		for _, r := range refusals {
			p.Refusals = append(p.Refusals, operation.Refusal{Code: r, Text: r})
		}
		return p
	}
	for name, tc := range map[string]struct {
		err    error
		passes bool
	}{
		"a settling monitor": {problem("not_primary_monitor"), true},
		"another operation":  {problem("busy"), true},
		"lag":                {problem("refused", "lagging"), true},
		"a failure":          {ErrFailed, true},
		"no candidate":       {problem("refused", "no_candidate"), false},
		"lag and more":       {problem("refused", "lagging", "prepared"), false},
		"a wrong token":      {problem("unauthorized"), false},
		"a cancellation":     {errors.New("cancelled"), false},
	} {
		for _, lasts := range []time.Duration{3 * time.Second, time.Hour} {
			synctest.Test(t, func(t *testing.T) {
				start, reports := time.Now(), 0
				_, err := Vacating{
					Server: "s1", Limit: limit, Report: func(string) { reports++ },
					View: func(context.Context) (monitor.View, error) { return beforeStop(), nil },
					Switchover: func(_ context.Context, left time.Duration) error {
						require.Equal(t, limit-time.Since(start), left)
						if time.Since(start) >= lasts {
							return nil
						}
						return tc.err
					},
				}.Run(t.Context())
				wantErr, wantTime, wantReports := tc.err, time.Duration(0), 0
				if tc.passes {
					wantTime, wantReports = min(lasts, limit/2), 1
				}
				if tc.passes && lasts < limit/2 {
					wantErr = nil
				}
				require.ErrorIs(t, err, wantErr, name)
				require.Equal(t, wantTime, time.Since(start), name)
				require.Equal(t, wantReports, reports, name)
			})
		}
	}
}

func TestVacatingOutlivesADaemonButWaitsForNone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		looks := 0
		_, err := Vacating{
			Server: "s1", Limit: time.Minute, Report: func(string) {},
			View: func(context.Context) (monitor.View, error) {
				if looks++; looks > 1 {
					return monitor.View{}, apiclient.ErrUnreached
				}
				return beforeStop(), nil
			},
			Switchover: func(context.Context, time.Duration) error { return apiclient.ErrLost },
		}.Run(t.Context())
		require.ErrorIs(t, err, apiclient.ErrUnreached)
		require.Equal(t, 2, looks)
	})
}

func TestMySQLIsNotStoppedWhileItStartsReplication(t *testing.T) {
	t.Parallel()
	const limit, starts = time.Minute, 9 * time.Second
	for name, tc := range map[string]struct {
		change func(v *monitor.View, since time.Duration)
		want   time.Duration
	}{
		"it never answers": {func(v *monitor.View, _ time.Duration) { v.Servers[0].Evidence = topology.TimedOut.String() }, limit},
		"it has stopped":   {func(v *monitor.View, _ time.Duration) { v.Servers[0].Evidence = topology.Refused.String() }, 0},
		"it is MariaDB":    {func(v *monitor.View, _ time.Duration) { v.Servers[0].Flavor = topology.MariaDB.String() }, 0},
		"it cannot rejoin": {func(v *monitor.View, _ time.Duration) {
			v.Faults = []monitor.FaultView{{Code: "not_joined", Server: "s1"}}
		}, 0},
		"it is slow": {func(v *monitor.View, since time.Duration) {
			if since >= starts {
				v.Servers[0].State = []string{topology.LabelReplica}
			}
		}, starts},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			Vacating{Server: "s1", Report: func(string) {}, View: func(context.Context) (monitor.View, error) {
				v := beforeStop()
				v.Servers[0].Flavor, v.Operations.AutoRejoin = topology.MySQL.String(), true
				tc.change(&v, time.Since(start))
				return v, nil
			}}.AwaitReplica(t.Context(), limit)
			require.Equal(t, tc.want, time.Since(start), name)
		})
	}
}

func TestVacatingAwaitsTheRepairOfARunningReplica(t *testing.T) {
	t.Parallel()
	v := beforeStop()
	v.Operations.AutoRejoin = true
	r := Vacating{Server: "s1", View: func(context.Context) (monitor.View, error) { return v, nil }}
	refusal := &apiclient.Problem{Problem: api.Problem{Refusals: []operation.Refusal{{Code: "no_candidate"}}}}
	require.True(t, r.awaitsRepair(t.Context(), refusal))
	v.Servers = v.Servers[:1]
	require.False(t, r.awaitsRepair(t.Context(), refusal))
}

func TestAbandonedSwitchoverSucceedsOnlyOnceItIsCompleted(t *testing.T) {
	t.Parallel()
	for completedAfter, want := range map[time.Duration]error{5 * time.Second: nil, time.Hour: ErrFailed} {
		synctest.Test(t, func(t *testing.T) {
			start, v := time.Now(), beforeStop()
			_, err := Vacating{
				Server: "s1", Limit: 40 * time.Second, Report: func(string) {},
				View: func(context.Context) (monitor.View, error) {
					if time.Since(start) >= completedAfter {
						v.Servers[2].Source, v.Servers[2].Replication = "s2", []monitor.ReplicationView{{IO: "Yes"}}
					}
					return v, nil
				},
				Switchover: func(context.Context, time.Duration) error {
					v.Primary = &monitor.Endpoint{Name: "s2"}
					return ErrFailed
				},
			}.Run(t.Context())
			require.ErrorIs(t, err, want)
			require.Equal(t, min(completedAfter, 20*time.Second), time.Since(start))
		})
	}
}
