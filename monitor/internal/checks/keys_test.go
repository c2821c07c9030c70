package checks

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/stubfleet"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestKeysThatAreNotInEffect(t *testing.T) {
	t.Parallel()
	type scene struct {
		*operation.Policy
		s      []topology.Server
		known  map[string]map[string]string
		list   []members.Member
		quorum *election.Mode
	}
	async := func(c scene) { c.AutoFailover, c.SilentPrimaryDelay = true, time.Second }
	grown := func(c scene) { async(c); c.list[2].Added = true }
	tls := func(c scene) { c.ReplicationTLS, c.s[1].Replication[0].TLS = true, true }
	noPlugin := func(c scene) { c.s[0].SemiSync.PrimaryOn, c.s[2].SemiSync.NoPlugin = true, true }
	for name, test := range map[string]struct {
		change       func(scene)
		faults, says string
	}{
		"no keys":                   {func(scene) {}, "", ""},
		"clear text":                {tls, "replication_tls s3;", "--apply --async"},
		"clear text in maintenance": {func(c scene) { tls(c); c.s[2].Maintenance = true }, "", ""},
		"another CA": {func(c scene) {
			tls(c)
			c.ReplicationTLSOptions = map[string]topology.ReplicationTLS{"s2": {CA: "ca.pem"}}
		}, "replication_tls s2;replication_tls s3;", "without the configured replication_tls_ca"},
		"no certificate": {func(c scene) { tls(c); c.known["s1"] = map[string]string{"have_ssl": "DISABLED"} },
			"replication_tls s1;replication_tls s3;", "ssl_cert"},
		"another account": {func(c scene) { c.ReplicationUser, c.s[1].Replication[0].User = "new", "old" },
			"", `s2 replicates as "old"`},
		"another address": {func(c scene) { c.s[0].PrivateAddress = "lan:3306" }, "", "not from private_address lan:3306"},
		"a third server":  {grown, "semi_sync_off s1;", "--apply --drop-ins"},
		"a delayed third server that may acknowledge": {
			func(c scene) { grown(c); c.s[2].Replication[0].Delay, c.s[2].SemiSync.ReplicaOn = 60, true }, "", ""},
		"semi-sync is left alone": {func(c scene) { grown(c); c.LeaveSemiSync = true }, "", ""},
		"no key needs semi-sync":  {func(c scene) { c.AutoFailover = true }, "", "to turn it on"},
		"semi-sync was turned off": {func(c scene) { grown(c); c.s[1].SemiSync.ReplicaOn, c.s[2].SemiSync.ReplicaOn = true, true },
			"", "to turn it on"},
		"turned off after prepare": {func(c scene) {
			c.s[0].SemiSync = topology.SemiSync{Known: true, WaitNoReplica: true, Timeout: 1000 * time.Hour}
			c.s[1].SemiSync.ReplicaOn, c.s[2].SemiSync.ReplicaOn = true, true
		}, "semi_sync_off s1;", "SET GLOBAL rpl_semi_sync_master_enabled=1 on s1"},
		"three from the start": {async, "", "to turn it on"},
		"a pair's quorum": {func(c scene) { async(c); *c.quorum = election.MajorityOfRunning },
			"semi_sync_off s1;", "before any change of quorum"},
		"no plugin, finite timeout": {noPlugin, "semi_sync_plugin s3;", "keep the present drop-ins; then turn rpl_semi_sync_replica"},
		"no plugin, lossless": {func(c scene) {
			c.s[0].SemiSync = topology.SemiSync{Known: true, WaitNoReplica: true, Timeout: 1000 * time.Hour}
			noPlugin(c)
		}, "semi_sync_plugin s3;", "--drop-ins DIR"},
		"no plugin":                 {noPlugin, "semi_sync_plugin s3;", "acknowledges no commit"},
		"no plugin, never promoted": {func(c scene) { noPlugin(c); c.s[2].Promotion = topology.MustNot }, "", ""},
	} {
		for _, role := range []election.Role{election.Primary, election.Secondary} {
			e, s := snapshottest.Env(), snapshottest.New(role)
			c, r, faults := New(e), Report{Members: make([]members.Member, 3)}, ""
			c.Settings.known = map[string]map[string]string{}
			s.Servers[1].Replication[0].UsesGTID, s.Servers[2].Replication[0].UsesGTID = true, true
			test.change(scene{&e.Policy, s.Servers, c.Settings.known, r.Members, &s.Election.Tally.Mode})
			c.Report(s, &r)
			for _, f := range r.Faults {
				faults += f.Code + " " + f.Server + ";"
			}
			require.Equal(t, test.faults, faults, name)
			require.Contains(t, fmt.Sprint(r), test.says, name)
		}
	}
}

func TestARaisedSettingIsNotComparedWithOldValues(t *testing.T) {
	t.Parallel()
	e, c := snapshottest.Env(), Settings{}
	c.poll(t.Context(), e, Input{})
	asksOthers := func(value string) bool {
		c.queries.Next["s2"] = time.Hour
		c.record(e, answer[serversql.Settings]{Server: "s1", Value: serversql.Settings{Tables: []sqlrows.Table{
			{Columns: []string{"Variable_name", "Value"}, Rows: [][]*string{{new(scheduler), &value}}},
			{Columns: []string{topology.UTCOffset}, Rows: [][]*string{{new("0")}}},
		}}}, 0)
		return c.queries.Next["s2"] == 0
	}
	require.False(t, asksOthers("OFF"))
	require.True(t, asksOthers("ON"))
	require.False(t, asksOthers("ON"))
}

// eventsServer answers idleEvent.
type eventsServer struct {
	stubfleet.Fleet
	idle, asked int
}

func (*eventsServer) Lacks() ability.Set { return ^ability.Side }

func (s *eventsServer) Look(context.Context, string, string) ([]sqlrows.Table, error) {
	s.asked++
	return []sqlrows.Table{{Rows: make([][]*string, s.idle)}}, nil
}

func TestEventsStopAfterAPromotion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e, s, server := snapshottest.Env(), snapshottest.New(election.Secondary), &eventsServer{}
		c := events{settings: &Settings{known: map[string]map[string]string{"s1": {scheduler: "ON"}, "s2": {scheduler: "OFF"}}}}
		in := Input{Servers: s.Servers, Primary: "s1", Fleet: executor.NewFleet(server)}
		faultAfter := func(d time.Duration) bool {
			for end := in.Now + d; in.Now < end; in.Now += time.Second {
				c.poll(t.Context(), e, in)
				synctest.Wait()
			}
			var r Report
			c.report(e, s, &r)
			return len(r.Faults) > 0
		}
		require.False(t, faultAfter(time.Minute))
		require.Zero(t, server.asked)
		in.Primary = "s2"
		require.False(t, faultAfter(2*eventsInterval))
		server.idle = 1
		require.True(t, faultAfter(2*eventsInterval))
		require.True(t, faultAfter(2*time.Minute))
		server.idle = 0
		require.False(t, faultAfter(2*eventsInterval))
		server.asked = 0
		require.False(t, faultAfter(10*time.Minute))
		require.Equal(t, 10, server.asked)
		server.idle, e.Policy.MayDiffer = 1, []string{scheduler}
		require.False(t, faultAfter(2*time.Minute))
	})
}
