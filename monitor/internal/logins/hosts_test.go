package logins

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/stubfleet"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
	"github.com/lockstep-ha/lockstep/topology"
)

// hostsRig is s1 to s3 at 10.0.0.1 to 10.0.0.3. The replicas use the account "old", and "repl" is configured.
type hostsRig struct {
	stubfleet.Fleet
	checks *Checks
	in     Input
	// hosts are those of "repl", and hostsOnS3 replaces them there. dumps are the hosts in the process list of s1.
	hosts, hostsOnS3, dumps string
	// otherPassword and anonymous are the hosts of further accounts.
	otherPassword, anonymous string
	unprivileged             string
	oldDropped, hashesDenied bool
	err                      error
	processLists             atomic.Int32
}

func (*hostsRig) Lacks() ability.Set { return ^ability.Side }

func newHostsRig(hosts, dumps string) *hostsRig {
	e := snapshottest.Env()
	e.Policy.ReplicationUser, e.Policy.ReplicationPassword = "repl", "right"
	r := &hostsRig{checks: New(e), hosts: hosts, dumps: dumps}
	r.in = Input{Fleet: executor.NewFleet(r), Servers: snapshottest.New(election.Primary).Servers, Primary: "s1"}
	for _, s := range r.in.Servers[1:] {
		s.Replication[0].User = "old"
	}
	return r
}

func dumpsOf(user, hosts string) sqlrows.Table {
	t := sqlrows.Table{Columns: []string{"USER", "HOST"}}
	for host := range strings.FieldsSeq(hosts) {
		t.Rows = append(t.Rows, []*string{&user, new(host + ":40000")})
	}
	return t
}

func (r *hostsRig) Look(_ context.Context, server, sql string) ([]sqlrows.Table, error) {
	if r.hashesDenied && strings.Contains(sql, "authentication_string") {
		return nil, &mysql.MySQLError{Number: 1143}
	}
	users, hosts := sqlrows.Table{Columns: []string{"User", "Host", "plugin", "hash", "skips_names", "unprivileged"}}, r.hosts
	if server == "s3" && r.hostsOnS3 != "" {
		hosts = r.hostsOnS3
	}
	add := func(user, hosts, password string) {
		for host := range strings.FieldsSeq(hosts) {
			unprivileged := "0"
			if host == r.unprivileged {
				unprivileged = "1"
			}
			users.Rows = append(users.Rows, []*string{&user, &host, new("mysql_native_password"), &password, new("0"), &unprivileged})
		}
	}
	add("repl", hosts, "right")
	add("repl", r.otherPassword, "other")
	add("", r.anonymous, "")
	if !r.oldDropped {
		add("old", "%", "old")
	}
	if !strings.Contains(sql, "PROCESSLIST") {
		return []sqlrows.Table{users}, r.err
	}
	r.processLists.Add(1)
	return []sqlrows.Table{users, dumpsOf(r.in.Servers[1].Replication[0].User, r.dumps)}, r.err
}

// look polls until all answers are in, and returns the faults by server.
func (r *hostsRig) look(t *testing.T) map[string]string {
	t.Helper()
	c := &r.checks.hosts
	require.Eventually(t, func() bool { c.poll(t.Context(), r.checks.env, r.in); return !c.queries.Waiting() },
		time.Minute, time.Millisecond)
	texts := map[string]string{}
	for _, s := range r.in.Servers {
		c.annotate(&s)
		for _, f := range s.Faults {
			texts[s.Name] = f.Text
		}
	}
	return texts
}

func TestHostsOfTheReplicationAccount(t *testing.T) {
	t.Parallel()
	const own = "10.0.0.2 10.0.0.3"
	for name, x := range map[string]struct {
		hosts, dumps string
		change       func(*hostsRig)
		// on is the server with the fault.
		on, refused, undecided string
	}{
		"all are covered":        {hosts: "10.0.0.%", dumps: own},
		"only the monitor is":    {hosts: "10.9.9.9", dumps: own, on: "s1", refused: "s1, s2, s3 (10.0.0.1, 10.0.0.2, 10.0.0.3)"},
		"a replica is missing":   {hosts: "10.0.0.1 10.0.0.2", dumps: own, on: "s1", refused: "s3 (10.0.0.3)"},
		"the primary is missing": {hosts: own, dumps: own, on: "s1", refused: "s1 (10.0.0.1)"},
		"one server differs": {hosts: "%", dumps: own, change: func(r *hostsRig) { r.hostsOnS3 = "10.0.0.1" },
			on: "s3", refused: "s2 (10.0.0.2)"},
		"which is never promoted": {hosts: "%", dumps: own,
			change: func(r *hostsRig) { r.hostsOnS3, r.in.Servers[2].Promotion = "10.0.0.1", topology.MustNot }},
		"a replica in maintenance": {hosts: "10.0.0.1 10.0.0.2", dumps: own,
			change: func(r *hostsRig) { r.in.Servers[2].Maintenance = true }},
		"a covered gateway":           {hosts: "10.5.0.1", dumps: "10.5.0.1 10.5.0.1"},
		"an uncovered gateway":        {hosts: "10.0.0.%", dumps: "10.5.0.1 10.5.0.1", on: "s1", refused: "s2, s3 (10.5.0.1)"},
		"one of two gateways":         {hosts: "10.5.0.1", dumps: "10.5.0.1 10.5.0.2", on: "s1", refused: "s2 or s3 (10.5.0.2)"},
		"another reader":              {hosts: "10.0.0.%", dumps: own + " 10.7.0.1"},
		"a reader beside the gateway": {hosts: "10.5.0.1", dumps: "10.5.0.1 10.5.0.1 10.7.0.1", undecided: "s2 s3"},
		"no PROCESS privilege":        {hosts: "10.9.9.9", undecided: "s2 s3"},
		"names that are not shown":    {hosts: "%.example.com", dumps: own, undecided: "s2 s3"},
		"but the channels prove them": {hosts: "%.example.com", dumps: own, change: func(r *hostsRig) {
			r.in.Servers[1].Replication[0].User, r.in.Servers[2].Replication[0].User = "repl", "repl"
		}},
		"operations use another network": {hosts: "192.168.%", dumps: own, undecided: "s2 s3",
			change: func(r *hostsRig) { r.in.Servers[0].PrivateAddress = "192.168.0.1:3306" }},
		"a replica's account has another password": {hosts: "%", dumps: own, change: func(r *hostsRig) { r.otherPassword = "10.0.0.3" },
			on: "s1", refused: "s3 (10.0.0.3)"},
		"the primary's has": {hosts: "10.0.0.%", dumps: own, change: func(r *hostsRig) { r.otherPassword = "10.0.0.1" },
			on: "s1", refused: "s1 (10.0.0.1)"},
		"a less specific account has": {hosts: "10.0.0.%", dumps: own, change: func(r *hostsRig) { r.otherPassword = "%" }},
		"an equally specific account has": {hosts: "10.0.0.%", dumps: own, change: func(r *hostsRig) { r.otherPassword = "10.0.%" },
			undecided: "s2 s3"},
		"a replica's account lacks its grant": {hosts: "% 10.0.0.3", dumps: own, change: func(r *hostsRig) { r.unprivileged = "10.0.0.3" },
			on: "s1", refused: "s3 (10.0.0.3)"},
		"all accounts have": {dumps: own, change: func(r *hostsRig) { r.otherPassword = "% 10.0.0.3" }},
		"an anonymous account hides it": {hosts: "%", dumps: own, change: func(r *hostsRig) { r.anonymous = "localhost 10.0.0.2" },
			on: "s1", refused: "s2 (10.0.0.2)"},
		"a netmask may come first": {hosts: "10.0.0.0/255.255.255.0", dumps: own, change: func(r *hostsRig) { r.anonymous = "10.0.0.2" },
			undecided: "s2"},
		"unreadable hashes": {hosts: "10.0.0.1 10.0.0.2", dumps: own, change: func(r *hostsRig) { r.hashesDenied = true },
			on: "s1", refused: "s3 (10.0.0.3)"},
		"a local anonymous account": {hosts: "%", dumps: own, change: func(r *hostsRig) { r.anonymous = "localhost" }},
		"unreadable accounts":       {hosts: "10.9.9.9", dumps: own, change: func(r *hostsRig) { r.err = &mysql.MySQLError{Number: 1142} }},
	} {
		t.Run(name, func(t *testing.T) {
			r := newHostsRig(x.hosts, x.dumps)
			if x.change != nil {
				x.change(r)
			}
			faults := r.look(t)
			require.NoError(t, r.checks.hosts.problem("s1"))
			if x.on == "" {
				require.Empty(t, faults)
				require.Equal(t, x.undecided, strings.Join(r.checks.hosts.undecided, " "))
				return
			}
			require.Len(t, faults, 1)
			require.Contains(t, faults[x.on], "the host of "+x.refused+":")
		})
	}
}

func TestAccountForEveryHostNeedsNoProcessList(t *testing.T) {
	t.Parallel()
	r := newHostsRig("% 10.9.9.9", "10.0.0.2 10.0.0.3")
	require.Empty(t, r.look(t))
	require.Zero(t, r.processLists.Load())
}

func TestPrimaryBehindAGateway(t *testing.T) {
	t.Parallel()
	for dumps, unplaced := range map[string]string{"10.5.0.1 10.5.0.1": "s1", "10.0.0.2 10.0.0.3": ""} {
		r := newHostsRig("10.%", dumps)
		require.Empty(t, r.look(t))
		require.Equal(t, unplaced, r.checks.hosts.unplaced)
	}
}

func TestNewAccountIsReadBeforeAReplicaReconnects(t *testing.T) {
	t.Parallel()
	r := newHostsRig("%", "10.0.0.2 10.0.0.3")
	c := r.checks.oldLogins
	c.user = "repl"
	c.record("s1", changed(time.Second), r.in.Now)
	require.Empty(t, r.look(t))

	r.otherPassword = "10.0.0.3"
	c.record("s1", changed(time.Minute), r.in.Now)
	require.False(t, r.admits("s3"))
	require.Contains(t, r.look(t)["s1"], "'repl'@'10.0.0.3' has another password")
	require.True(t, r.admits("s2"))
	require.False(t, r.admits("s3"))
}

func TestUncoveredHostOutlastsThePrimary(t *testing.T) {
	t.Parallel()
	r := newHostsRig("10.0.0.1 10.0.0.2", "10.0.0.2 10.0.0.3")
	c, s1, s3 := r.checks, &r.in.Servers[0], &r.in.Servers[2]
	require.Contains(t, r.look(t), "s1")
	require.True(t, r.admits("s2"))
	require.False(t, r.admits("s3"), "a reload must not cut it off")

	s1.Evidence, s3.Replication[0].IO = topology.Refused, "Connecting"
	r.in.Now += remedyRetry
	require.Contains(t, r.look(t), "s2")
	require.Equal(t, topology.Yes, c.preferOwnLogin(s3))

	c.oldLogins.worked["s3"] = workedLogin{user: "old", outdated: true}
	require.Equal(t, topology.No, c.preferOwnLogin(s3))
	clear(c.oldLogins.worked)

	s3.Replication[0].User, c.oldLogins.reloaded["s3"] = c.env.Policy.ReplicationUser, 0
	require.Equal(t, topology.No, c.preferOwnLogin(s3), "its password may have been replaced")
	clear(c.oldLogins.reloaded)
	require.Equal(t, topology.Yes, c.preferOwnLogin(s3))
	s3.Replication[0].User = "old"

	r.oldDropped, r.in.Now = true, r.in.Now+remedyRetry
	r.look(t)
	require.Equal(t, topology.No, c.preferOwnLogin(s3))

	r.oldDropped, r.hosts, r.in.Now = false, "10.0.0.%", r.in.Now+remedyRetry
	require.Empty(t, r.look(t))
	require.Equal(t, topology.Unknown, c.preferOwnLogin(s3))
}

func TestUnansweredHostsAreNoProof(t *testing.T) {
	t.Parallel()
	r := newHostsRig("%", "")
	r.err = context.DeadlineExceeded
	r.look(t)
	require.Error(t, r.checks.hosts.problem("s2"))
	require.False(t, r.admits("s2"))
}

// admits reports whether a connected replica of s1 may be given the configured login.
func (r *hostsRig) admits(replica string) bool {
	return r.checks.judgeLogin("s1", replica, &topology.Replication{User: "repl"}).Works == topology.Yes
}

func TestDoubtLeavesAWorkingLoginAlone(t *testing.T) {
	t.Parallel()
	r := newHostsRig("10.0.0.%", "")
	r.checks.account.accepted = map[string]bool{"s1": true}
	require.Empty(t, r.look(t))
	require.False(t, r.admits("s2"), "its host is unknown")

	user := accounts.User{Name: "repl", Hosts: []string{"%"}, Flaws: map[string]accounts.Flaw{"%": accounts.UnknownPassword}}
	r.checks.hosts.answers["s1"].accounts["repl"] = user
	require.True(t, r.admits("s2"), "the monitor has tried the only account")
	user.Hosts = []string{"%", "10.9.9.9"}
	r.checks.hosts.answers["s1"].accounts["repl"] = user
	require.False(t, r.admits("s2"))
}

func TestNeedsLogin(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		hosts, io, ca string
		errno         uint64
		want          bool
	}{
		"a dead CA":           {"%", "Connecting", "old", 2026, true},
		"the configured CA":   {"%", "Connecting", "new", 2026, false},
		"connected":           {"%", "Yes", "old", 2026, false},
		"a network error":     {"%", "Connecting", "old", 2003, false},
		"a full source":       {"%", "Connecting", "old", 1040, false},
		"a refused account":   {"%", "Connecting", "new", 1045, true},
		"a missing plugin":    {"%", "Connecting", "new", 2059, true},
		"no better account":   {"10.9.9.9", "Connecting", "new", 1045, false},
		"a purged binary log": {"%", "No", "old", 1236, false},
	} {
		r := newHostsRig(x.hosts, "10.0.0.2 10.0.0.3")
		r.look(t)
		r.checks.env.Policy.ReplicationTLSOptions = map[string]topology.ReplicationTLS{"s2": {CA: "new"}}
		link := &r.in.Servers[1].Replication[0]
		link.IO, link.IOErrno, link.TLS, link.TLSOptions.CA = x.io, x.errno, true, x.ca
		require.Equal(t, x.want, r.checks.needsLogin(&r.in.Servers[1], "s1"), name)
	}
}

func TestReloadDoesNotOutdateAWorkingLogin(t *testing.T) {
	t.Parallel()
	c, in, graph := oldLoginsRig()
	e := snapshottest.Env()
	e.Policy.ReplicationUser, e.Policy.ReplicationPassword = "repl", "mistyped"
	c.noteReload(e, in, graph)
	c.find(in, graph)
	require.Equal(t, workedLogin{user: "repl", current: true}, c.worked["s2"])

	c.record("s1", changed(198*time.Second), in.Now)
	c.find(in, graph)
	in.Servers[1].Replication[0].IO = "Connecting"
	c.find(in, graph)
	require.Equal(t, workedLogin{user: "repl", outdated: true}, c.worked["s2"])
}

func TestSourceIsUnusableIfNoAccountHasThePrivilege(t *testing.T) {
	t.Parallel()
	withHosts := func(hosts ...string) hostsAnswer {
		flaws := map[string]accounts.Flaw{"%": accounts.NoPrivilege}
		return hostsAnswer{accounts: map[string]accounts.User{"repl": {Name: "repl", Hosts: hosts, Flaws: flaws}}}
	}
	var c Checks
	c.hosts.setup.user = "repl"
	c.hosts.answers = map[string]hostsAnswer{"lacks": withHosts("%"), "other host": withHosts("%", "10.%"), "granted since": withHosts("%")}
	c.account.unprivileged = map[string]bool{"lacks": true, "other host": true, "unreadable": true}
	require.Equal(t, map[string]string{"lacks": "the account lacks REPLICATION SLAVE"}, c.findUnusableSources())
}
