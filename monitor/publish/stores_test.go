package publish

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/hashicorp/consul/api"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

func freePort(t *testing.T) string { return strconv.Itoa(testdb.FreePort(t)) }

// program runs a program that can be stopped and started again.
type program struct {
	args []string
	dir  string
	cmd  *exec.Cmd
}

func launch(t *testing.T, dir string, args ...string) *program {
	t.Helper()
	p := &program{args: args, dir: dir}
	p.start(t)
	t.Cleanup(p.stop)
	return p
}

func (p *program) start(t *testing.T) {
	t.Helper()
	log, err := os.OpenFile(filepath.Join(p.dir, "log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	require.NoError(t, err)
	defer func() { _ = log.Close() }()
	p.cmd = exec.Command(p.args[0], p.args[1:]...)
	p.cmd.Stdout, p.cmd.Stderr = log, log
	require.NoError(t, p.cmd.Start())
}

func (p *program) stop() { _ = p.cmd.Process.Kill(); _ = p.cmd.Wait() }

const (
	// shortTTL leaves a renewal 3 s to be late.
	shortTTL = 5 * time.Second
	// longTTL is for tests in which nothing may expire, however slow the machine is.
	longTTL = time.Minute
)

// place is a real store.
type place struct {
	*program
	// open opens it anew, as another monitor would.
	open func(ttl time.Duration) (store Store, closeStore func() error)
	// get reads a key below the prefix, "" for none.
	get func(key string) (string, error)
}

// read waits until the store answers: the connection may just have been lost.
func (p place) read(t *testing.T, key string) (value string) {
	t.Helper()
	require.Eventually(t, func() bool {
		var err error
		value, err = p.get(key)
		return err == nil
	}, time.Minute, 20*time.Millisecond)
	return value
}

func (p place) opened(t *testing.T) Store {
	t.Helper()
	s, closeStore := p.open(longTTL)
	t.Cleanup(func() { require.NoError(t, closeStore()) })
	return s
}

// ready waits until the program answers.
func (p place) ready(t *testing.T, s Store) {
	t.Helper()
	require.Eventually(t, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), storeTime)
		defer cancel()
		_, _, _, err := s.Get(ctx, "ready")
		return err == nil
	}, time.Minute, 50*time.Millisecond)
}

// contract is what every store must do.
func (p place) contract(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	store := p.opened(t)
	p.ready(t, store)
	get := func(s Store) (string, string, uint64) {
		t.Helper()
		entry, epoch, version, err := s.Get(ctx, "depot")
		require.NoError(t, err)
		return string(entry), epoch, version
	}
	put := func(s Store, epoch, entry, address string, version uint64) uint64 {
		t.Helper()
		next, err := s.Put(ctx, "depot", Values{epoch, []byte(entry), address}, version)
		require.NoError(t, err)
		return next
	}
	entry, epoch, version := get(store)
	require.Empty(t, entry+epoch)
	require.Zero(t, version)
	first := put(store, "1", "one", "a:1", 0)
	require.NotZero(t, first)
	require.Zero(suite.Safety(t), put(store, "1", "two", "b:2", 0), "there is an entry already")
	require.Equal(suite.Safety(t), "a:1", p.read(t, "depot/address"))
	entry, epoch, version = get(store)
	require.Equal(t, []string{"one", "1"}, []string{entry, epoch})
	require.Equal(t, first, version)
	second := put(store, "2", "three", "", version)
	require.NotZero(t, second)
	require.Empty(suite.Safety(t), p.read(t, "depot/address"))
	require.Zero(suite.Safety(t), put(store, "3", "late", "c:3", first))
	kept, err := store.Keep(ctx, "depot")
	require.NoError(t, err)
	require.True(t, kept)

	// Another monitor takes over: what the first one does then changes nothing.
	other := p.opened(t)
	entry, epoch, version = get(other)
	require.Equal(t, []string{"three", "2"}, []string{entry, epoch})
	require.Equal(t, second, version)
	third := put(other, "3", "four", "d:4", version)
	require.NotZero(t, third)
	removed, err := store.Withdraw(ctx, "depot", second)
	require.NoError(t, err)
	require.False(suite.Safety(t), removed)
	require.Equal(suite.Safety(t), "d:4", p.read(t, "depot/address"))
	removed, err = other.Withdraw(ctx, "depot", third)
	require.NoError(t, err)
	require.True(t, removed)
	require.Empty(suite.Safety(t), p.read(t, "depot/primary")+p.read(t, "depot/address"))
	entry, epoch, version = get(store)
	require.Equal(t, []string{"", "3"}, []string{entry, epoch})
	require.Equal(t, third, version)
	require.NotZero(t, put(store, "4", "five", "e:5", version))
	require.Equal(suite.Safety(t), "e:5", p.read(t, "depot/address"))
	entry, _, _ = get(other)
	require.Equal(t, "five", entry)
}

// life runs a monitor over the store: it is kept up, lost, back, taken over, and ends.
func (p place) life(t *testing.T) {
	store, closeStore := p.open(shortTTL)
	p.ready(t, store)
	src := newChanging(leader("m1"))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); Register(ctx, src, store, zerolog.Nop(), NewCounters()) }()
	address := func(want string) func() bool {
		return func() bool {
			value, err := p.get("shop/address")
			return err == nil && value == want
		}
	}
	becomes := func(want string) {
		t.Helper()
		require.Eventually(suite.Safety(t), address(want), time.Minute, 20*time.Millisecond)
	}
	becomes("10.0.0.1:3306")
	epoch := p.read(t, "shop/epoch")
	require.Never(t, address(""), 5*shortTTL/2, 20*time.Millisecond, "it is kept up")
	require.Equal(t, epoch, p.read(t, "shop/epoch"), "and not written anew")

	p.stop()
	src.set(func(v *monitor.View) { v.Primary = &monitor.Endpoint{Name: "s2", Address: "10.0.0.2:3306"} })
	require.Eventually(t, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), storeTime)
		defer cancel()
		_, _, _, err := store.Get(ctx, "shop")
		return err != nil
	}, time.Minute, 10*time.Millisecond)
	p.start(t)
	becomes("10.0.0.2:3306")

	// It loses the majority and knows no primary: nothing is published.
	src.set(func(v *monitor.View) { v.Monitor.Role, v.Monitor.Primary, v.Primary = election.Secondary, false, nil })
	becomes("")
	src.set(func(v *monitor.View) { *v = leader("m1") })
	becomes("10.0.0.1:3306")

	cancel()
	<-done
	require.NoError(t, closeStore())
	require.Equal(t, "10.0.0.1:3306", p.read(t, "shop/address"), "the entry stays for the next primary monitor")
	becomes("")
	require.NotEmpty(t, p.read(t, "shop/epoch"))
}

func (p place) test(t *testing.T) {
	t.Run("contract", p.contract)
	t.Run("life", p.life)
}

func TestEtcd(t *testing.T) {
	t.Parallel()
	path := testdb.Program(t, "etcd", "etcd-server")
	dir, client, peer := t.TempDir(), "http://127.0.0.1:"+freePort(t), "http://127.0.0.1:"+freePort(t)
	p := place{program: launch(t, dir, path, "--data-dir", filepath.Join(dir, "data"), "--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer, "--unsafe-no-fsync", "--bcrypt-cost=4", "--auth-token-ttl=4")}
	p.open = func(ttl time.Duration) (Store, func() error) {
		return NewEtcd(EtcdConfig{Endpoints: []string{client}, User: "lockstep", Password: "secret", Prefix: "/lockstep", TTL: ttl})
	}
	etcdUsers(t, client)
	p.stop()
	early := p.opened(t)
	_, _, _, err := early.Get(t.Context(), "shop")
	require.ErrorContains(t, err, "log in to etcd", "and nothing but that waits for etcd")
	p.start(t)
	p.ready(t, early)
	p.get = func(key string) (string, error) {
		// Not one for all: etcd forgets logins when it starts again.
		direct, err := clientv3.New(clientv3.Config{Endpoints: []string{client}, Username: "root", Password: "secret", DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
		if err != nil {
			return "", err
		}
		defer func() { _ = direct.Close() }()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		resp, err := direct.Get(ctx, "/lockstep/"+key)
		if err != nil || len(resp.Kvs) == 0 {
			return "", err
		}
		return string(resp.Kvs[0].Value), nil
	}
	p.test(t)
	// As the monitor does that becomes the primary monitor after a long time.
	p.ready(t, early)
}

// etcdUsers turns access control on. The user lockstep may do what docs/connect/proxies.md says.
func etcdUsers(t *testing.T, url string) {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{url}})
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err = c.RoleAdd(ctx, "lockstep")
	require.NoError(t, err)
	_, err = c.RoleGrantPermission(ctx, "lockstep", "/lockstep/", clientv3.GetPrefixRangeEnd("/lockstep/"), clientv3.PermissionType(clientv3.PermReadWrite))
	require.NoError(t, err)
	for _, user := range []string{"root", "lockstep"} {
		_, err = c.UserAdd(ctx, user, "secret")
		require.NoError(t, err)
		_, err = c.UserGrantRole(ctx, user, user)
		require.NoError(t, err)
	}
	_, err = c.AuthEnable(ctx)
	require.NoError(t, err)
}

// zookeeperServer starts a server that lets sessions be short.
func zookeeperServer(t *testing.T) (p *program, address string) {
	t.Helper()
	java := testdb.Program(t, "java", "default-jre-headless")
	const jars = "/usr/share/java"
	if _, err := os.Stat(jars + "/zookeeper.jar"); err != nil {
		testdb.Lacking(t, "zookeeper.jar", "libzookeeper-java")
	}
	dir, port := t.TempDir(), freePort(t)
	config := filepath.Join(dir, "zoo.cfg")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, "tickTime=200\nmaxSessionTimeout=60000\ndataDir=%s\nclientPort=%s\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n", dir, port), 0o600))
	var class []string
	for _, jar := range []string{"zookeeper", "zookeeper-jute", "slf4j-api", "slf4j-simple", "netty-all", "dropwizard-metrics-core", "metrics-core", "snappy-java", "commons-cli", "commons-io"} {
		class = append(class, filepath.Join(jars, jar+".jar"))
	}
	return launch(t, dir, java, "-Xmx128m", "-cp", strings.Join(class, ":"), "-Dzookeeper.forceSync=no",
		"org.apache.zookeeper.server.quorum.QuorumPeerMain", config), "127.0.0.1:" + port
}

func TestZooKeeper(t *testing.T) {
	t.Parallel()
	var p place
	var address string
	p.program, address = zookeeperServer(t)
	p.open = func(ttl time.Duration) (Store, func() error) {
		return NewZooKeeper(ZooKeeperConfig{Servers: []string{address}, User: "lockstep", Password: "secret", Prefix: "/ha/lockstep", TTL: ttl})
	}
	// Anyone may read.
	direct, _, err := zk.Connect([]string{address}, 5*time.Second, zk.WithLogger(quiet{}))
	require.NoError(t, err)
	defer direct.Close()
	p.get = func(key string) (string, error) {
		value, _, err := direct.Get("/ha/lockstep/" + key)
		if errors.Is(err, zk.ErrNoNode) {
			return "", nil
		}
		return string(value), err
	}
	p.test(t)
	t.Run("one bad name", func(t *testing.T) {
		store, closeStore := NewZooKeeper(ZooKeeperConfig{Servers: []string{"no..name:2181", address}, Prefix: "/x", TTL: longTTL})
		defer func() { require.NoError(t, closeStore()) }()
		p.ready(t, store)
	})
	t.Run("orchestrator", func(t *testing.T) {
		store, closeStore := NewZooKeeper(ZooKeeperConfig{Servers: []string{address}, Prefix: "/x", TTL: longTTL, OrchestratorPrefix: "/mysql/master"})
		defer func() { require.NoError(t, closeStore()) }()
		p.orchestratorContract(t, store, func(key string) string {
			value, stat, err := direct.Get("/mysql/master/" + key)
			require.NoError(t, err)
			require.Zero(t, stat.EphemeralOwner)
			return string(value)
		})
	})
	_, err = direct.Set("/ha/lockstep/shop/epoch", []byte("99"), -1)
	require.ErrorIs(t, err, zk.ErrNoAuth)
	store, closeStore := NewZooKeeper(ZooKeeperConfig{Servers: []string{address}, User: "lockstep", Password: "wrong", Prefix: "/ha/lockstep", TTL: longTTL})
	defer func() { require.NoError(t, closeStore()) }()
	_, _, version, err := store.Get(t.Context(), "shop")
	require.NoError(t, err)
	_, err = store.Put(t.Context(), "shop", Values{Epoch: "100"}, version)
	require.ErrorIs(t, err, zk.ErrNoAuth)
}

// A request that is not answered in time is never sent later.
func TestZooKeeperLate(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	store, closeStore := NewZooKeeper(ZooKeeperConfig{Servers: []string{l.Addr().String()}, Prefix: "/x", TTL: 4 * time.Second})
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err = store.Put(ctx, "shop", Values{Epoch: "1"}, 1)
	require.ErrorContains(t, err, "ZooKeeper does not answer")
	z, ok := store.(*zookeeper)
	require.True(t, ok)
	require.Nil(t, z.client)
	// The connection that the client made is cut, and it makes none any more.
	conn, err := l.Accept()
	require.NoError(t, err)
	require.NoError(t, conn.SetReadDeadline(time.Now().Add(time.Minute)))
	for err == nil {
		_, err = conn.Read(make([]byte, 512))
	}
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
	require.NoError(t, closeStore())
}

// consulNode is an agent of Consul with access control.
type consulNode struct {
	*program
	url, dns, serf string
}

// startConsul starts an agent: a server, or a client of the servers that it joins.
func startConsul(t *testing.T, node string, join ...string) consulNode {
	t.Helper()
	path := testdb.Program(t, "consul", "consul")
	dir, http, dns, serf := t.TempDir(), freePort(t), freePort(t), freePort(t)
	root, ports := "master", "grpc = -1"
	if out, err := exec.Command(path, "version").Output(); err != nil || !strings.HasPrefix(string(out), "Consul v1.8.") {
		root, ports = "initial_management", "grpc = -1, grpc_tls = -1"
	}
	args := []string{path, "agent", "-node=" + node, "-bind=127.0.0.1", "-client=127.0.0.1", "-data-dir=" + filepath.Join(dir, "data"), "-http-port=" + http, "-dns-port=" + dns,
		"-server-port=" + freePort(t), "-serf-lan-port=" + serf,
		"-hcl", `session_ttl_min = "1s"`, "-hcl", `acl { enabled = true, default_policy = "deny", tokens { ` + root + ` = "root", agent = "root" } }`,
		"-hcl", "performance { raft_multiplier = 1 }", "-hcl", "ports { " + ports + " }", "-hcl", "disable_update_check = true"}
	if len(join) == 0 {
		args = append(args, "-server", "-bootstrap-expect=1", "-serf-wan-port=-1")
	}
	for _, other := range join {
		args = append(args, "-retry-join="+other, "-retry-interval=1s")
	}
	return consulNode{launch(t, dir, args...), "http://127.0.0.1:" + http, "127.0.0.1:" + dns, "127.0.0.1:" + serf}
}

func (n consulNode) client(t testing.TB) *api.Client {
	t.Helper()
	// Polls make many clients, and Consul limits the connections from one address.
	client, err := api.NewClient(&api.Config{Address: n.url, Token: "root", Transport: &http.Transport{DisableKeepAlives: true}})
	require.NoError(t, err)
	return client
}

// token returns a token that may do what docs/connect/proxies.md says.
func (n consulNode) token(t *testing.T) (token string) {
	t.Helper()
	client := n.client(t)
	var policy *api.ACLPolicy
	require.Eventually(t, func() bool {
		var err error
		policy, _, err = client.ACL().PolicyCreate(&api.ACLPolicy{Name: "lockstep", Rules: `
key_prefix "lockstep/" { policy = "write" }
key_prefix "mysql/master/" { policy = "write" }
session_prefix "" { policy = "write" }
service "db" { policy = "write" }
node_prefix "" { policy = "read" }`}, nil)
		return err == nil
	}, time.Minute, 100*time.Millisecond)
	// The server has to know of the policy itself before.
	require.Eventually(t, func() bool {
		made, _, err := client.ACL().TokenCreate(&api.ACLToken{Policies: []*api.ACLTokenPolicyLink{{ID: policy.ID}}}, nil)
		if err == nil {
			token = made.SecretID
		}
		return err == nil
	}, time.Minute, 100*time.Millisecond)
	return token
}

func TestConsul(t *testing.T) {
	t.Parallel()
	node := startConsul(t, "a")
	token := node.token(t)
	p := place{program: node.program}
	open := func(token string, ttl time.Duration) Store {
		s, err := NewConsul(ConsulConfig{Address: node.url, Token: token, Prefix: "lockstep/x", TTL: ttl})
		require.NoError(t, err)
		return s
	}
	p.open = func(ttl time.Duration) (Store, func() error) {
		return open(token, ttl), func() error { return nil }
	}
	client := node.client(t)
	p.get = func(key string) (string, error) {
		pair, _, err := client.KV().Get("lockstep/x/"+key, nil)
		if err != nil || pair == nil {
			return "", err
		}
		return string(pair.Value), nil
	}
	p.test(t)
	t.Run("orchestrator", func(t *testing.T) {
		store, err := NewConsul(ConsulConfig{Address: node.url, Token: token, Prefix: "lockstep", TTL: longTTL, OrchestratorPrefix: "mysql/master"})
		require.NoError(t, err)
		p.orchestratorContract(t, store, func(key string) string {
			pair, _, err := client.KV().Get("mysql/master/"+key, nil)
			require.NoError(t, err)
			require.Empty(t, pair.Session)
			return string(pair.Value)
		})
	})
	_, _, _, err := open("wrong", longTTL).Get(t.Context(), "shop")
	require.ErrorContains(t, err, "403")
	var status api.StatusError
	require.ErrorAs(t, err, &status)
	require.Equal(t, http.StatusForbidden, status.Code)
}
