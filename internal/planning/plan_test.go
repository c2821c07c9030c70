package planning

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

var update = flag.Bool("update", false, "write the golden files")

func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name+".golden")
	if *update {
		require.NoError(t, os.MkdirAll("testdata", 0o755))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err, "run go test with -update to write it")
	require.Equal(t, string(want), got)
}

// planned makes the plan that a request asks for.
func planned(c Cluster, p operation.Policy, r Request) (Plan, error) {
	switch r.Kind {
	case operation.Switchover:
		return PlanSwitchover(c, p, r)
	case operation.Rejoin:
		return PlanRejoin(c, p, r, History{Known: true})
	case operation.ResetReplication:
		return PlanReset(c, p, r)
	case operation.Rebuild:
		return PlanRebuild(c, p, r, facts())
	case operation.Relocate:
		return PlanRelocate(c, p, r)
	}
	r.Kind = operation.Failover
	return PlanFailover(c, p, r)
}

// printed is a plan as a person reads it, of which nothing shows the password.
func printed(t *testing.T, c Cluster, p operation.Policy, r Request) string {
	t.Helper()
	plan, err := planned(c, p, r)
	require.NoError(t, err)
	text := plan.String()
	data, err := json.Marshal(plan.Shown())
	require.NoError(t, err)
	requireNoSecret(t, text, string(data))
	return text
}

type planCase struct {
	servers []topology.Server
	former  []string
	// dead is Cluster.PrimaryDead.
	dead bool
	// purged is up to where s2 has no binary logs any more.
	purged  string
	policy  func(*operation.Policy)
	request Request
}

func (x planCase) run(t *testing.T, name string) {
	t.Parallel()
	c := cluster(x.servers...)
	c.Former = x.former
	c.PrimaryDead = x.dead
	if x.purged != "" {
		c.Histories = map[string]History{"s2": {Oldest: position(x.purged), Known: true}}
	}
	p := policy()
	if x.policy != nil {
		p = policy(x.policy)
	}
	golden(t, name, printed(t, c, p, x.request))
}

func list(servers ...topology.Server) []topology.Server { return servers }

func TestFailoverPlans(t *testing.T) {
	t.Parallel()
	dead := server(1, down)
	behind := replica(2, 1, lost, received("0-1-107"), applied("0-1-95"))
	for name, x := range map[string]planCase{
		"failover_dead": {servers: list(dead, replica(2, 1, lost), replica(3, 1, lost))},
		"failover_feed": {servers: list(dead, replica(2, 1, lost, acknowledges, external("feed")))},
		// The IO threads of semi-sync replicas take a second to stop: all are stopped at the same time.
		"failover_hung": {servers: list(server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges),
			replica(4, 1, acknowledges, threads("No", "Yes")), replica(5, 1, acknowledges, maintenance)),
			request: Request{NotBefore: start + 1500*1e6}},
		"failover_write_failed": {servers: list(server(1, probedAs(topology.WriteFailed)), replica(2, 1), replica(3, 1)),
			request: Request{Automatic: true}},
		"failover_write_failed_semisync": {servers: list(server(1, probedAs(topology.WriteFailed), strong), replica(2, 1, acknowledges)),
			request: Request{Automatic: true}},
		"failover_write_failed_by_hand": {request: Request{NotBefore: start + 5*second},
			servers: list(server(1, probedAs(topology.WriteFailed), strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges))},
		"failover_outdated":     {servers: list(server(1, probedAs(topology.Outdated)), replica(2, 1), replica(3, 1))},
		"failover_backlog_wait": {servers: list(dead, behind, replica(3, 1, lost))},
		"failover_backlog_abort_forced": {servers: list(dead, behind, replica(3, 1, lost)),
			policy: func(p *operation.Policy) { p.RelayLog = operation.RelayLogAbort }, request: Request{Force: true}},
		"failover_abort_without_backlog": {servers: list(dead, replica(2, 1, lost)),
			policy: func(p *operation.Policy) { p.RelayLog = operation.RelayLogAbort }},
		"failover_backlog_proceed": {servers: list(dead, behind, replica(3, 1, lost)),
			policy: func(p *operation.Policy) { p.RelayLog = operation.RelayLogProceed }},
		"failover_sql_stopped": {servers: list(dead, replica(2, 1, threads("Connecting", "No")))},
		"failover_semisync_candidate": {servers: list(server(1, down, strong), replica(2, 1, lost, strong)),
			policy: func(p *operation.Policy) { p.PromotionSQL = []string{"SET GLOBAL max_connections=500"} }},
		// s3 goes on to follow s2, from which it replicates already.
		"failover_beside_rebuild":  {servers: list(dead, replica(2, 1, lost), replica(3, 1, lost, func(s *topology.Server) { s.Rebuilding = "its data is being replaced" }))},
		"failover_blocked_replica": {servers: list(server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, strong, threads("Yes", "No")))},
		"failover_unseen_primary": {dead: true,
			servers: list(server(1, silent, readOnly), replica(2, 1, acknowledges), server(3, down, strong))},
		// s3 has an error, and would acknowledge: it receives nothing more, and is not started again. A person has stopped the SQL thread of s4.
		"failover_broken_replica": {servers: list(server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges, threads("Yes", "No"), func(s *topology.Server) { s.Replication[0].SQLErrno = 1062 }),
			replica(4, 1, acknowledges, threads("Yes", "No")))},
		"failover_relay": {servers: list(dead, replica(2, 1, lost), replica(3, 2), replica(4, 1, lost))},
		"failover_cut_short": {servers: list(dead, server(2, func(s *topology.Server) { s.SlavePos = position("0-1-100") }),
			replica(3, 1, lost))},
		"failover_purged": {purged: "0-1-90", servers: list(dead, replica(2, 1, lost), replica(3, 1, lost, received("0-1-95"), applied("0-1-80")),
			replica(4, 1, lost, applied("0-1-80"), threads("Connecting", "No")), replica(5, 1, lost, applied("0-1-90")))},
		"failover_named":  {servers: list(dead, replica(2, 1, lost), replica(3, 1, lost)), request: Request{To: "s3"}},
		"failover_forced": {servers: list(dead, replica(2, 1, lost), replica(3, 1, lost, mustNot)), request: Request{To: "s3", Force: true}},
		"failover_leave_all": {servers: list(server(1, down, strong), replica(2, 1, lost, strong)),
			policy: func(p *operation.Policy) { p.LeaveEvents, p.LeaveSemiSync = true, true }},
		"failover_connection_and_address": {servers: list(server(1, down), replica(2, 1, lost, func(s *topology.Server) {
			s.PrivateAddress, s.Replication[0].Name = "192.168.0.2:3307", "it's"
		}), replica(3, 1, lost)), policy: func(p *operation.Policy) { p.ReplicationTLS = true }},
	} {
		t.Run(name, func(t *testing.T) { x.run(t, name) })
	}
}

func TestSwitchoverPlans(t *testing.T) {
	t.Parallel()
	sql := func(p *operation.Policy) {
		p.PromotionSQL, p.DemotionSQL = []string{"SET GLOBAL max_connections=500", "FLUSH PRIVILEGES"}, []string{"SET GLOBAL max_connections=100"}
	}
	old := version("10.5.12-MariaDB")
	for name, x := range map[string]planCase{
		"switchover_plain":    {servers: list(server(1), replica(2, 1), replica(3, 1))},
		"switchover_semisync": {servers: list(server(1, strong), replica(2, 1, acknowledges), replica(3, 1, acknowledges)), policy: sql},
		"switchover_leave": {servers: list(server(1, strong), replica(2, 1, acknowledges)),
			policy: func(p *operation.Policy) { p.LeaveEvents, p.LeaveSemiSync = true, true }},
		"switchover_without_demote": {servers: list(server(1, old), replica(2, 1, old))},
		"switchover_purged":         {purged: "0-1-90", servers: list(server(1), replica(2, 1), replica(3, 1, received("0-1-100"), applied("0-1-80")))},
		"switchover_named":          {servers: list(server(1), replica(2, 1), replica(3, 1)), request: Request{To: "s3"}},
		"switchover_sql_stopped":    {servers: list(server(1), replica(2, 1, threads("Yes", "No"))), request: Request{To: "s2"}},
		"switchover_sql":            {servers: list(server(1), replica(2, 1)), policy: sql},
		"switchover_external":       {servers: list(server(1, stoppedFeed("dc2")), replica(2, 1)), request: Request{Force: true}},
		// A feed that a person has stopped stays so.
		"switchover_feeds": {servers: list(server(1, strong, stoppedFeed("old")),
			replica(2, 1, acknowledges, external("feed"), external("held"), func(s *topology.Server) { s.Replication[2].IO = "No" }),
			replica(3, 1, acknowledges, external("feed"), func(s *topology.Server) { s.Replication[1].IO, s.Replication[1].IOErrno = "No", 1595 }), replica(4, 1, external("feed"))), request: Request{To: "s2", Force: true}},
		// Nothing is sent to servers that do not answer, or are in maintenance.
		"switchover_others": {servers: list(server(1), replica(2, 1), replica(3, 1, down), replica(4, 1, maintenance), replica(5, 2))},
	} {
		x.request.Kind = operation.Switchover
		t.Run(name, func(t *testing.T) { x.run(t, name) })
	}
}

func TestRejoinPlans(t *testing.T) {
	t.Parallel()
	early := func(s *topology.Server) { s.SentAt, s.DoneAt = start-30*1e6, start-20*1e6 }
	primary := server(1, func(s *topology.Server) {
		s.BinlogState, s.BinlogPos, s.CurrentPos, s.SlavePos = state("0-2-90,0-1-120"), position("0-1-120"), position("0-1-120"), position("0-2-90")
	})
	own := func(s *topology.Server) {
		s.BinlogState, s.BinlogPos, s.CurrentPos = state("0-2-90"), position("0-2-90"), position("0-2-90")
	}
	for name, x := range map[string]planCase{
		"rejoin_old_primary": {servers: list(primary, server(2, early, own, strong)), policy: func(p *operation.Policy) {
			p.DemotionSQL = []string{"SET GLOBAL max_connections=100"}
		}},
		"rejoin_old_primary_10_5": {servers: list(primary, server(2, early, own, version("10.5.12-MariaDB")))},
		"rejoin_leave": {servers: list(primary, server(2, early, own, readOnly, strong)),
			policy: func(p *operation.Policy) { p.LeaveEvents, p.LeaveSemiSync = true, true }},
		"rejoin_lacks_own":    {servers: list(primary, server(2, early, own, strong, logged("0-2-88"), applied("0-2-88"), func(s *topology.Server) { s.StrictMode, s.SemiSync.PrimaryOn = topology.No, false }))},
		"rejoin_orphan":       {servers: list(primary, replica(2, 1, early, alone))},
		"rejoin_wrong_source": {servers: list(primary, replica(2, 3, early), replica(3, 1))},
		"rejoin_former":       {servers: list(primary, replica(2, 3, early, lost), server(3, down)), former: []string{"s3"}},
		"rejoin_stopped":      {servers: list(primary, replica(2, 1, early, threads("No", "No")))},
		"rejoin_maintenance":  {servers: list(primary, replica(2, 1, early, alone, maintenance)), request: Request{Force: true}},
	} {
		x.request.Kind, x.request.To = operation.Rejoin, "s2"
		t.Run(name, func(t *testing.T) { x.run(t, name) })
	}
}

func TestResetPlans(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]planCase{
		"reset_primary": {servers: list(server(1, strong), replica(2, 1, acknowledges), replica(3, 1, external("dc2"))),
			policy: func(p *operation.Policy) { p.PromotionSQL, p.DemotionSQL = []string{"DO 1"}, []string{"DO 0"} }},
		"reset_named":  {servers: list(server(1), replica(2, 1)), request: Request{To: "s2"}},
		"reset_forced": {servers: list(server(1), replica(2, 1, down), replica(3, 1, applied("0-3-7"))), request: Request{Force: true}},
	} {
		x.request.Kind = operation.ResetReplication
		t.Run(name, func(t *testing.T) { x.run(t, name) })
	}
}

// TestGoldenFilesAreUsed keeps files of cases that are gone from staying.
func TestGoldenFilesAreUsed(t *testing.T) {
	t.Parallel()
	var source []byte
	for _, name := range []string{"plan_test.go", "mysql_test.go", "rebuild_test.go", "relocate_test.go"} {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		source = append(source, text...)
	}
	files, err := filepath.Glob("testdata/*.golden")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, f := range files {
		name := strings.TrimSuffix(filepath.Base(f), ".golden")
		require.Contains(t, string(source), `"`+name+`"`)
	}
}

// TestStray says which servers the monitor joins by itself, and why.
func TestStray(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		servers []topology.Server
		former  []string
		// replaced is moved by somebody else.
		replaced []string
		stopped  []string
		tls      bool
		works    bool // the account as it is configured
		want     string
		lasting  bool
	}{
		"where it belongs":         {servers: list(server(1), replica(2, 1))},
		"alone":                    {servers: list(server(1), replica(2, 1, alone)), want: "s2 has no replication source"},
		"alone, no primary":        {servers: list(server(1, down), replica(2, 1, alone))},
		"alone, in maintenance":    {servers: list(server(1), replica(2, 1, alone, maintenance))},
		"alone, state unknown":     {servers: list(server(1), replica(2, 1, alone, func(s *topology.Server) { s.ReplicationKnown = false }))},
		"down":                     {servers: list(server(1), replica(2, 1, alone, down))},
		"source outside":           {servers: list(server(1), server(2, external("")))},
		"led astray":               {servers: list(server(1), server(2, external(""), lost, func(s *topology.Server) { s.Replication[0].SourceServerID = 0 })), replaced: []string{"s2"}, want: "s2 is a former primary, and is set to replicate from 203.0.113.9:3306, which has never answered it and is not in the cluster", lasting: true},
		"a feed of a former one":   {servers: list(server(1), server(2, external(""), lost)), replaced: []string{"s2"}},
		"two sources":              {servers: list(server(1), replica(2, 3, external("dc2")), server(3))},
		"behind a relay":           {servers: list(server(1), replica(2, 3), replica(3, 1))},
		"of one that is no relay":  {servers: list(server(1), replica(2, 3), server(3)), want: "s2 replicates from s3, which is not the primary", lasting: true},
		"of one that is down":      {servers: list(server(1), replica(2, 3, lost), server(3, down)), want: "s2 is set to replicate from s3 (connection refused) and cannot", lasting: true},
		"of a former primary":      {servers: list(server(1), replica(2, 3), replica(3, 1)), former: []string{"s3"}, want: "s2 is set to replicate from s3, which is a former primary", lasting: false},
		"of one that was replaced": {servers: list(server(1), replica(2, 3, lost), server(3, down)), replaced: []string{"s3"}, want: "s2 is set to replicate from s3, which is a former primary", lasting: false},
		"a relay on purpose":       {servers: list(server(1), replica(2, 3), replica(3, 1)), replaced: []string{"s3"}},
		"stopped by an operator":   {servers: list(server(1), replica(2, 3, threads("No", "No")), server(3))},
		"stopped by an operation":  {servers: list(server(1), replica(2, 1, threads("No", "No"))), stopped: []string{"s2"}, want: "s2 does not replicate: a failed operation stopped its replication", lasting: true},
		"stopped by an error":      {servers: list(server(1), replica(2, 3, threads("No", "Yes"), func(s *topology.Server) { s.Replication[0].IOErrno = 1236 }), replica(3, 1)), want: "s2 cannot replicate from s3, which is not the primary: error 1236", lasting: true},
		"stopped while it tried": {
			servers: list(server(1), replica(2, 1, threads("No", "Yes"), func(s *topology.Server) { s.Replication[0].IOErrno = 2003 })),
			want:    "s2 receives nothing: its IO thread has given up, or was stopped, possibly by an interrupted failover", lasting: true},
		"stopped there, cut short": {servers: list(server(1), replica(2, 3, threads("No", "Yes"), func(s *topology.Server) { s.Replication[0].IOErrno = 1045 }), replica(3, 1)), want: "s2 receives nothing from s3, which is not the primary: its IO thread was stopped, possibly by an interrupted failover", lasting: true},
		"refused by the primary":   {servers: list(server(1), replica(2, 1, threads("No", "Yes"), func(s *topology.Server) { s.Replication[0].IOErrno = 1236 })), want: "s2 receives nothing: s1 did not have what it needs (error 1236)", lasting: true},
		"refused, then stopped":    {servers: list(server(1), replica(2, 1, threads("No", "No"), func(s *topology.Server) { s.Replication[0].IOErrno = 1236 }))},
		"refused without TLS":      {tls: true, servers: list(server(1), replica(2, 1, lost, denied)), want: "s2 logs in to s1 without TLS, which is refused (error 1045)", lasting: true},
		"refused, TLS not wanted":  {servers: list(server(1), replica(2, 1, lost, denied))},
		"refused over TLS":         {tls: true, servers: list(server(1), replica(2, 1, lost, denied, overTLS))},
		"password was changed":     {works: true, servers: list(server(1), replica(2, 1, lost, denied)), want: "s2 logs in to s1 with credentials that are refused (error 1045), while replication_user is accepted", lasting: true},
		"that is known to nobody":  {servers: list(server(1), replica(2, 1, lost, denied))},
		"changed, yet to apply":    {works: true, servers: list(server(1), replica(2, 1, lost, denied, link(func(r *topology.Replication) { r.Received = position("0-1-101") })))},
		"changed, no login error":  {works: true, servers: list(server(1), replica(2, 1, lost, link(func(r *topology.Replication) { r.IOErrno = 2003 })))},
		"changed, still connected": {works: true, servers: list(server(1), replica(2, 1, denied))},
		"another error":            {servers: list(server(1), replica(2, 1, threads("No", "Yes"), func(s *topology.Server) { s.Replication[0].IOErrno = 1593 }))},
		"stopped, former primary":  {servers: list(server(1), replica(2, 3, threads("No", "No")), server(3)), former: []string{"s3"}, want: "s2 is set to replicate from s3, which is a former primary", lasting: false},
		"itself a former primary":  {servers: list(server(1), replica(2, 3, threads("No", "No")), server(3)), former: []string{"s2"}, want: "s2 is a former primary, and is still set to replicate from s3", lasting: false},
		"the same server as other": {servers: list(server(1), replica(2, 1, alone, func(s *topology.Server) { s.SameAs = "s1" }))},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster(x.servers...)
			c.Former, c.Replaced, c.Stopped, c.TLS, c.LoginWorks = x.former, x.replaced, x.stopped, x.tls, x.works
			reason, lasting := Stray(c, 1)
			require.Equal(t, x.want, reason)
			require.Equal(t, x.lasting, lasting)
		})
	}
}

var (
	overTLS = link(func(r *topology.Replication) { r.TLS = true })
	denied  = link(func(r *topology.Replication) { r.IOErrno = 1045 })
)

// TestTLSIsKept: a connection that used TLS, or takes the place of one that did, uses it.
func TestTLSIsKept(t *testing.T) {
	t.Parallel()
	sent := func(plan Plan) map[string]bool {
		out := map[string]bool{}
		for _, st := range append(slices.Clone(plan.Steps), slices.Concat(plan.Then...)...) {
			if strings.Contains(sqlOf(st)+undoOf(st), "CHANGE MASTER") {
				out[st.Server] = strings.Contains(sqlOf(st)+undoOf(st), "MASTER_SSL=1")
			}
		}
		return out
	}
	c := cluster(server(1), replica(2, 1, overTLS), replica(3, 1, overTLS), replica(4, 1))
	c.TLS = true
	plan, err := PlanSwitchover(c, policy(), Request{To: "s2"})
	require.NoError(t, err)
	require.Equal(t, map[string]bool{"s1": true, "s2": true, "s3": true, "s4": false}, sent(plan), "s2 by what takes the promotion back")

	c = cluster(server(1, down), replica(2, 1, lost, overTLS), replica(3, 1, lost, overTLS))
	plan, err = PlanFailover(c, policy(), Request{})
	require.NoError(t, err)
	require.Equal(t, map[string]bool{"s3": true}, sent(plan))

	for _, x := range []topology.Server{replica(2, 1, alone), replica(2, 1, lost, denied)} {
		x.SentAt, x.DoneAt = start-30*1e6, start-20*1e6
		c = cluster(server(1), x)
		c.TLS = true
		plan, err = PlanRejoin(c, policy(), Request{To: "s2"}, History{Known: true})
		require.NoError(t, err)
		require.Equal(t, map[string]bool{"s2": true}, sent(plan))
	}
}

// TestRelayThatWasSeededAnew: what it once wrote itself, and only its own replica has still, was
// errant: the primary had gone past it.
func TestRelayThatWasSeededAnew(t *testing.T) {
	t.Parallel()
	old := func(s *topology.Server) { s.BinlogState = state("0-2-50,0-1-100") }
	plan, err := PlanFailover(cluster(server(1, down), replica(2, 1, lost), replica(3, 2, down, old)), policy(),
		Request{Kind: operation.Failover})
	require.NoError(t, err)
	require.Equal(t, "s2", plan.To)
}
