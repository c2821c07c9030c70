package publish

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

const serviceTTL = shortTTL

func (n consulNode) resolver() *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, n.dns)
	}}
}

// lookup asks the agent's DNS for the addresses under a tag; it returns an error if
// that does not answer.
func (n consulNode) lookup(t testing.TB, tag string) ([]string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	out, err := n.resolver().LookupHost(ctx, tag+".db.service.consul.")
	slices.Sort(out)
	var dns *net.DNSError
	if errors.As(err, &dns) && dns.IsNotFound {
		return []string{}, nil
	}
	return out, err
}

func (n consulNode) becomes(t *testing.T, tag string, want ...string) {
	t.Helper()
	var last []string
	var err error
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if last, err = n.lookup(t, tag); err == nil && slices.Equal(last, want) {
			return
		}
	}
	if tag == TagPrimary {
		require.Subset(suite.Safety(t), append([]string{}, want...), last, "the DNS shows a wrong primary")
	}
	require.FailNow(t, "the DNS does not show what it should", "%s: %v, not %v: %v", tag, last, want, err)
}

// watch asks the DNS for primaries until stop is called, which returns the answers
// that differed from the one before.
func (n consulNode) watch(t *testing.T) (stop func() [][]string) {
	t.Helper()
	end, answers := make(chan struct{}), make(chan [][]string, 1)
	go func() {
		var out [][]string
		defer func() { answers <- out }()
		for {
			if now, err := n.lookup(t, TagPrimary); err == nil && (len(out) == 0 || !slices.Equal(out[len(out)-1], now)) {
				out = append(out, now)
			}
			select {
			case <-end:
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	}()
	return func() [][]string { close(end); return <-answers }
}

func (n consulNode) service(t *testing.T, token, name string) *ConsulService {
	t.Helper()
	s, err := NewConsulService(ConsulConfig{Address: n.url, Token: token, Prefix: "lockstep/x", TTL: serviceTTL}, func(cluster string) string { require.Equal(t, "shop", cluster); return name })
	require.NoError(t, err)
	return s
}

// health are the entries of the service with their own check's status, by server.
func (n consulNode) health(t testing.TB) map[string]string {
	t.Helper()
	out := map[string]string{}
	found, _, err := n.client(t).Health().Service("db", "", false, &api.QueryOptions{RequireConsistent: true})
	require.NoError(t, err)
	for _, e := range found {
		for _, c := range e.Checks {
			if c.ServiceID != "" {
				out[e.Service.Meta["lockstep-monitor"]+"/"+e.Service.Meta["lockstep-server"]] = c.Status
			}
		}
	}
	return out
}

// before is the agent behind a proxy that calls fn before each request of a path, which
// waits for that.
func (n consulNode) before(t *testing.T, path string, fn func()) consulNode {
	t.Helper()
	to, err := url.Parse(n.url)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(to)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == path {
			fn()
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	n.url = front.URL
	return n
}

// openDNS lets everyone ask the DNS, as docs/connect/proxies.md says.
func (n consulNode) openDNS(t *testing.T) {
	t.Helper()
	policy, _, err := n.client(t).ACL().PolicyCreate(&api.ACLPolicy{Name: "dns", Rules: `
service_prefix "" { policy = "read" }
node_prefix "" { policy = "read" }`}, nil)
	require.NoError(t, err)
	_, _, err = n.client(t).ACL().TokenUpdate(&api.ACLToken{AccessorID: "00000000-0000-0000-0000-000000000002", Policies: []*api.ACLTokenPolicyLink{{ID: policy.ID}}}, nil)
	require.NoError(t, err)
}

// joined waits until an agent is known to the servers.
func (n consulNode) joined(t *testing.T, node string) {
	t.Helper()
	suite.Eventually(t, func(t testing.TB) bool {
		checks, _, err := n.client(t).Health().Node(node, nil)
		return err == nil && len(checks) > 0 && checks.AggregatedStatus() == api.HealthPassing
	}, time.Minute, 50*time.Millisecond)
}

// lab is a server of Consul, and agents that join it.
func lab(t *testing.T, agents ...string) (server consulNode, token string, clients []consulNode) {
	t.Helper()
	server = startConsul(t, "a")
	token = server.token(t)
	server.openDNS(t)
	for _, name := range agents {
		clients = append(clients, startConsul(t, name, server.serf))
	}
	for _, name := range agents {
		server.joined(t, name)
	}
	return server, token, clients
}

// led is the view of a primary monitor of three servers, of which one is the primary.
func led(name, primary string) monitor.View {
	v := leader(name)
	v.Primary = &monitor.Endpoint{Name: primary, Address: "10.0.0." + primary[1:] + ":3306"}
	for i := range v.Servers {
		s := &v.Servers[i]
		if s.State = []string{"Replica", "Read-only", "Running"}; s.Name == primary {
			s.State = []string{"Primary", "Running"}
		}
	}
	return v
}

// labelled changes what a server is.
func labelled(v *monitor.View, name string, state ...string) {
	v.Servers = slices.Clone(v.Servers)
	for i := range v.Servers {
		if v.Servers[i].Name == name {
			v.Servers[i].State = state
		}
	}
}

func TestEnlist(t *testing.T) {
	t.Parallel()
	server, token, agents := lab(t, "b")
	agent := agents[0]
	src := newChanging(led("m1", "s1"))
	ctx, cancel := context.WithCancel(t.Context())
	done, counters, service := make(chan struct{}), NewCounters(), agent.service(t, token, "db")
	go func() {
		defer close(done)
		Enlist(ctx, src, service, zerolog.Nop(), counters)
	}()
	primary := func(want ...string) { t.Helper(); server.becomes(t, TagPrimary, want...) }
	replicas := func(want ...string) { t.Helper(); server.becomes(t, TagReplica, want...) }
	primary("10.0.0.1")
	replicas("10.0.0.2", "10.0.0.3")
	agent.becomes(t, TagPrimary, "10.0.0.1")
	_, ports, err := server.resolver().LookupSRV(t.Context(), "", "", "primary.db.service.consul.")
	require.NoError(t, err)
	require.Len(t, ports, 1)
	require.Equal(t, uint16(3306), ports[0].Port)
	outcome := func(name string) float64 {
		return testutil.ToFloat64(counters.stores.WithLabelValues("consul_service", "shop", name))
	}
	require.Eventually(t, func() bool { return outcome("written") > 0 }, time.Minute, 10*time.Millisecond)
	written := outcome("written")
	stop := server.watch(t)
	suite.Never(t, func(t testing.TB) bool {
		return server.health(t)["m1/s3"] != api.HealthPassing
	}, 5*serviceTTL/2, 50*time.Millisecond, "it is kept up")
	require.Equal(t, [][]string{{"10.0.0.1"}}, stop())
	require.InDelta(t, written, outcome("written"), 0, "and not registered anew")

	// Who cannot be read from leaves the tag.
	for _, label := range []string{"Drained", "Lagging", "Maintenance", "Rebuilding"} {
		src.set(func(v *monitor.View) { labelled(v, "s2", "Replica", "Read-only", label, "Running") })
		replicas("10.0.0.3")
		src.set(func(v *monitor.View) { labelled(v, "s2", "Replica", "Read-only", "Running") })
		replicas("10.0.0.2", "10.0.0.3")
	}

	// A failover, then a switchover: at no time two primaries.
	stop = server.watch(t)
	primary("10.0.0.1")
	src.set(func(v *monitor.View) { v.Primary = nil; labelled(v, "s1", "Down") })
	primary()
	replicas("10.0.0.2", "10.0.0.3")
	src.set(func(v *monitor.View) { *v = led("m1", "s2"); labelled(v, "s1", "Down") })
	primary("10.0.0.2")
	replicas("10.0.0.3")
	src.set(func(v *monitor.View) { *v = led("m1", "s1") })
	primary("10.0.0.1")
	replicas("10.0.0.2", "10.0.0.3")
	for _, seen := range stop() {
		require.LessOrEqual(suite.Safety(t), len(seen), 1)
	}

	// Somebody removes an entry from the agent, and from the catalog only.
	found, err := agent.client(t).Agent().Services()
	require.NoError(t, err)
	require.Len(t, found, 3)
	for id := range found {
		require.NoError(t, agent.client(t).Agent().ServiceDeregister(id))
	}
	primary("10.0.0.1")
	replicas("10.0.0.2", "10.0.0.3")
	removed := time.Now()
	for id := range found {
		_, err := server.client(t).Catalog().Deregister(&api.CatalogDeregistration{Node: "b", ServiceID: id}, nil)
		require.NoError(t, err)
	}
	primary("10.0.0.1")
	replicas("10.0.0.2", "10.0.0.3")
	require.Less(t, time.Since(removed), 45*time.Second, "sooner than the agent by itself")

	// The agent is started again, soon and after the entries have expired.
	agent.stop()
	agent.start(t)
	primary("10.0.0.1")
	agent.stop()
	primary()
	replicas()
	agent.start(t)
	primary("10.0.0.1")
	replicas("10.0.0.2", "10.0.0.3")

	// So are Consul's servers, while the primary changes.
	server.stop()
	src.set(func(v *monitor.View) { *v = led("m1", "s3") })
	failed := outcome("failed")
	require.Eventually(t, func() bool { return outcome("failed") > failed }, time.Minute, 10*time.Millisecond)
	// The former primary is gone from the agent, which hides all from a token that it cannot
	// ask about. Sometimes it takes the token for an unknown one until the servers are back.
	require.Eventually(t, func() bool {
		kept, err := service.local(ctx, "shop")
		if err != nil && strings.Contains(err.Error(), "ACL not found") {
			return true
		}
		tags := map[string]string{}
		for _, r := range kept {
			tags[r.server] = r.tag
		}
		return err == nil && maps.Equal(tags, map[string]string{"s2": TagReplica, "s3": TagReplica})
	}, time.Minute, 100*time.Millisecond)
	server.start(t)
	primary("10.0.0.3")
	replicas("10.0.0.1", "10.0.0.2")

	// It loses the majority and knows no primary: that goes at once, and the replicas
	// with their time.
	src.set(func(v *monitor.View) { v.Monitor.Role, v.Monitor.Primary, v.Primary = election.Secondary, false, nil })
	primary()
	replicas()
	suite.Eventually(t, func(t testing.TB) bool { return len(server.health(t)) == 0 }, time.Minute, 50*time.Millisecond)
	src.set(func(v *monitor.View) { *v = led("m1", "s1") })
	primary("10.0.0.1")
	replicas("10.0.0.2", "10.0.0.3")

	// The monitor ends.
	cancel()
	<-done
	ended := time.Now()
	now, err := server.lookup(t, TagPrimary)
	require.NoError(t, err)
	require.Equal(t, []string{"10.0.0.1"}, now, "the entry stays for the next primary monitor")
	primary()
	replicas()
	require.Less(t, time.Since(ended), serviceTTL+30*time.Second)
	require.Equal(t, map[string]string{"m1/s1": api.HealthCritical, "m1/s2": api.HealthCritical, "m1/s3": api.HealthCritical}, server.health(t))
}

// Two monitors with an agent each: the successor's entries stand, whatever the former
// one, or its agent, does then.
func TestEnlistTakeover(t *testing.T) {
	t.Parallel()
	server, token, agents := lab(t, "b", "c")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	old, young := newChanging(led("old", "s1")), newChanging(led("young", "s2"))
	of := func(src *changing, agent consulNode) *enlister {
		return newEnlister(src, agent.service(t, token, "db"), zerolog.Nop(), NewCounters())
	}
	a := of(old, agents[0])
	// primaries are the servers that the catalog shows as one, nil if it does not answer.
	primaries := func() []string {
		seen, _, err := a.service.catalog(ctx, "shop")
		if err != nil {
			return nil
		}
		out := []string{}
		for _, r := range seen {
			if r.up && r.tag == TagPrimary {
				out = append(out, r.server)
			}
		}
		return out
	}
	var before []string
	b := of(young, agents[1].before(t, "/v1/agent/service/register", sync.OnceFunc(func() { before = primaries() })))
	// stands waits until there is the successor's primary and no other. An agent can put
	// back what was removed at any time, which its successor undoes.
	stands := func() {
		t.Helper()
		suite.Eventually(suite.Safety(t), func(t testing.TB) bool {
			b.look(ctx, young.View())
			now, err := server.lookup(t, TagPrimary)
			return err == nil && slices.Equal(now, []string{"10.0.0.2"})
		}, time.Minute, 10*time.Millisecond)
	}
	// told waits until the agent of the former one has told the catalog all that it has:
	// what it is just telling it would put back.
	told := func() {
		t.Helper()
		suite.Eventually(t, func(t testing.TB) bool {
			now := server.health(t)
			return now["old/s1"] == api.HealthPassing && now["old/s2"] == api.HealthPassing && now["old/s3"] == api.HealthPassing
		}, time.Minute, 20*time.Millisecond)
	}
	a.look(ctx, old.View())
	server.becomes(t, TagPrimary, "10.0.0.1")
	told()
	require.Equal(t, []string{"s1"}, primaries())
	b.look(ctx, young.View())
	require.NotNil(t, before)
	require.Empty(suite.Safety(t), before, "the former primary has left before")
	stands()
	server.becomes(t, TagReplica, "10.0.0.1", "10.0.0.3")
	suite.Eventually(t, func(t testing.TB) bool {
		b.look(ctx, young.View())
		return maps.Equal(server.health(t), map[string]string{"young/s1": "passing", "young/s2": "passing", "young/s3": "passing"})
	}, time.Minute, 20*time.Millisecond)

	// The former one stood still, and goes on where it stood: before it read the catalog.
	stale, err := listings(old.View())
	require.NoError(t, err)
	require.ErrorIs(suite.Safety(t), a.apply(ctx, old.View(), stale), errConflict)
	// Before it read whose turn it is: it looks again.
	old.set(func(v *monitor.View) { v.Monitor.Role, v.Monitor.Primary = election.Secondary, false })
	a.settled = false
	a.look(ctx, led("old", "s1"))
	_, version, err := a.service.now(ctx, "shop")
	require.NoError(t, err)
	require.Equal(t, b.version, version)
	require.NotEmpty(t, a.mine)
	// As a secondary that has seen the new primary it removes what it had entered.
	old.set(func(v *monitor.View) { v.Primary = young.View().Primary })
	a.look(ctx, old.View())
	require.Empty(suite.Safety(t), a.mine)
	mine, err := a.service.local(ctx, "shop")
	require.NoError(t, err)
	require.Empty(suite.Safety(t), mine)

	// After it had read whose turn it is: it does not get it.
	old.set(func(v *monitor.View) { *v = led("old", "s1") })
	takes := func() func() {
		b.version = 0
		return sync.OnceFunc(func() { b.settled = false; b.look(ctx, young.View()) })
	}
	a = of(old, agents[0].before(t, "/v1/txn", takes()))
	_, err = a.write(ctx)
	require.ErrorIs(suite.Safety(t), err, errConflict)
	require.False(t, a.touched)
	stands()
	// After it had read all: it takes back what it then enters.
	a = of(old, agents[0].before(t, "/v1/agent/service/register", takes()))
	_, err = a.write(ctx)
	require.ErrorIs(suite.Safety(t), err, errConflict)
	require.True(t, a.touched)
	require.Empty(suite.Safety(t), a.mine)
	stands()
	mine, err = a.service.local(ctx, "shop")
	require.NoError(t, err)
	require.Empty(suite.Safety(t), mine)
	// If it dies before that, its successor removes it.
	require.NoError(t, a.enter(ctx, led("old", "s1"), stale, nil, nil))
	server.becomes(t, TagPrimary, "10.0.0.1", "10.0.0.2")
	stands()

	// An agent that is killed, and comes back after a failover, shows the former primary
	// as passing until it has told its checks; but another monitor has removed that.
	old.set(func(v *monitor.View) { *v = led("old", "s1") })
	a.look(ctx, old.View())
	server.becomes(t, TagPrimary, "10.0.0.1")
	told()
	agents[0].stop()
	server.becomes(t, TagPrimary)
	b.settled = false
	stop := server.watch(t)
	b.look(ctx, young.View())
	stands()
	passed := time.Now()
	require.Eventually(t, func() bool { b.look(ctx, young.View()); return time.Since(passed) > serviceTTL }, time.Minute, 50*time.Millisecond)
	agents[0].start(t)
	suite.Eventually(t, func(t testing.TB) bool {
		b.look(ctx, young.View())
		return server.health(t)["old/s1"] == api.HealthCritical
	}, time.Minute, 50*time.Millisecond)
	seen := stop()
	require.NotContains(suite.Safety(t), slices.Concat(seen...), "10.0.0.1")
	require.Equal(t, [][]string{{}, {"10.0.0.2"}}, seen)
}

// A run of a monitor replaces the entries of the one before at the same agent, and
// nobody is interrupted.
func TestEnlistRestart(t *testing.T) {
	t.Parallel()
	server, token, _ := lab(t)
	src := newChanging(led("m1", "s1"))
	first := newEnlister(src, server.service(t, token, "db"), zerolog.Nop(), NewCounters())
	first.look(t.Context(), src.View())
	server.becomes(t, TagPrimary, "10.0.0.1")
	stop := server.watch(t)
	second := newEnlister(src, server.service(t, token, "db"), zerolog.Nop(), NewCounters())
	second.look(t.Context(), src.View())
	local, err := second.service.local(t.Context(), "shop")
	require.NoError(t, err)
	require.Len(t, local, 3)
	for _, r := range local {
		require.Equal(t, second.instance, r.instance)
	}
	suite.Eventually(t, func(t testing.TB) bool { return len(server.health(t)) == 3 }, time.Minute, 20*time.Millisecond)
	require.Equal(t, [][]string{{"10.0.0.1"}}, stop())
	// The former primary was another server.
	suite.Eventually(t, func(t testing.TB) bool { return server.health(t)["m1/s1"] == api.HealthPassing }, time.Minute, 20*time.Millisecond)
	src.set(func(v *monitor.View) { *v = led("m1", "s3") })
	third := newEnlister(src, server.service(t, token, "db"), zerolog.Nop(), NewCounters())
	stop = server.watch(t)
	third.look(t.Context(), src.View())
	server.becomes(t, TagPrimary, "10.0.0.3")
	for _, seen := range stop() {
		require.LessOrEqual(suite.Safety(t), len(seen), 1)
	}
}

func TestEnlistRefuses(t *testing.T) {
	t.Parallel()
	server, token, _ := lab(t)
	src := newChanging(led("m1", "s1"))
	_, err := newEnlister(src, server.service(t, token, "other"), zerolog.Nop(), NewCounters()).write(t.Context())
	require.ErrorContains(t, err, "Permission denied")

	// A server that nobody else could reach is left out, and what leads to a former
	// primary goes though.
	e := newEnlister(src, server.service(t, token, "db"), zerolog.Nop(), NewCounters())
	_, err = e.write(t.Context())
	require.NoError(t, err)
	server.becomes(t, TagPrimary, "10.0.0.1")
	src.set(func(v *monitor.View) { v.Primary = &monitor.Endpoint{Name: "s2", Address: "unix:/run/mysqld.sock"} })
	_, err = e.write(t.Context())
	require.ErrorContains(t, err, "no address that Consul could publish: unix:/run/mysqld.sock")
	server.becomes(t, TagPrimary)
	server.becomes(t, TagReplica, "10.0.0.3")

	// An entry that is somebody else's is named.
	src.set(func(v *monitor.View) { *v = led("m1", "s1") })
	require.NoError(t, server.client(t).Agent().ServiceRegister(&api.AgentServiceRegistration{ID: "theirs", Name: "db", Tags: []string{"primary"}, Address: "10.9.9.9"}))
	server.becomes(t, TagPrimary, "10.9.9.9")
	_, err = e.write(t.Context())
	require.ErrorContains(t, err, "service db has an entry with tag primary that is not of cluster shop: theirs on node a: deregister it")
	require.NoError(t, server.client(t).Agent().ServiceDeregister("theirs"))
	server.becomes(t, TagPrimary, "10.0.0.1")
	_, err = e.write(t.Context())
	require.NoError(t, err)

	// A token that may not read nodes does not see what it has registered.
	policy, _, err := server.client(t).ACL().PolicyCreate(&api.ACLPolicy{Name: "blind", Rules: `
key_prefix "lockstep/" { policy = "write" }
service "db" { policy = "write" }`}, nil)
	require.NoError(t, err)
	blind, _, err := server.client(t).ACL().TokenCreate(&api.ACLToken{Policies: []*api.ACLTokenPolicyLink{{ID: policy.ID}}}, nil)
	require.NoError(t, err)
	e = newEnlister(src, server.service(t, blind.SecretID, "db"), zerolog.Nop(), NewCounters())
	for range 2 {
		_, err = e.write(t.Context())
		require.NoError(t, err)
	}
	e.unseen = e.unseen.Add(-enlistPatience)
	for range 3 {
		_, err = e.write(t.Context())
		require.NoError(t, err)
	}
	require.False(t, e.changed, "that is tried once")
	e.unseen = e.unseen.Add(-recheck)
	_, err = e.write(t.Context())
	require.ErrorContains(t, err, `the token lacks node_prefix "" { policy = "read" }`)
}
