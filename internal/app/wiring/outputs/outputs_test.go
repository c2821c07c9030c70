package outputs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/monitor/publish"
)

const smallest = `
[cluster.main]
user = "u"
password = ""
quorum = "none"
[[cluster.main.server]]
name = "s1"
address = "h"
`

func TestEventNamesAgree(t *testing.T) { require.Equal(t, publish.Names(), config.EventNames) }

func TestHooks(t *testing.T) {
	f, err := config.Parse("x.toml", []byte(`
[[hook]]
name = "a"
command = ["/bin/true", "x"]
[[hook]]
name = "b"
url = "https://example.com/x"
secret = "s"
events = ["primary_lost"]
clusters = ["main"]
only_primary_monitor = true
timeout = "3s"
retries = 4
`+smallest), nil)
	require.NoError(t, err)
	require.Equal(t, []publish.Hook{
		{Name: "a", Command: []string{"/bin/true", "x"}, Events: []string{}, Clusters: []string{}, Timeout: 10 * time.Second},
		{Name: "b", URL: "https://example.com/x", Secret: "s", Events: []string{"primary_lost"}, Clusters: []string{"main"}, OnlyPrimaryMonitor: true,
			Timeout: 3 * time.Second, Retries: 4},
	}, Hooks(f))
}

func TestHookProblems(t *testing.T) {
	dir := t.TempDir()
	plain := filepath.Join(dir, "plain")
	require.NoError(t, os.WriteFile(plain, nil, 0o600))
	for keys, want := range map[string]string{
		`name = "a"`: "x.toml:2: hook[0]: the hook does nothing: give it command or url",
		"name = \"a\"\nurl = \"http://h/\"\ncommand = [\"/bin/true\"]":                   "the hook has a command and a URL: split it into two hooks",
		"name = \"a\"\ncommand = [\"true\"]":                                             "the path of the program must be absolute",
		"name = \"a\"\ncommand = [\"" + plain + "\"]":                                    "the program cannot be run: permission denied",
		"name = \"a\"\nurl = \"ftp://hunter2/\"":                                         "this is not an http or https URL",
		"name = \"a\"\nurl = \"http://h/\"\nevents = [\"primary_gone\"]":                 `element 0: there is no event "primary_gone": did you mean primary_`,
		"name = \"a\"\nurl = \"http://h/\"\nclusters = [\"other\"]":                      `there is no cluster "other": the clusters are main`,
		"name = \"a\"\nurl = \"http://h/\"\nretries = 1000":                              "between 0 and 100",
		"name = \"a\"\nurl = \"http://h/\"\n[[hook]]\nname = \"a\"\nurl = \"http://h/\"": "two hooks have this name",
		"name = \"a\"\nurl = \"http://h/\"\ntimeout = 3":                                 `a duration needs a unit: write "3ms" for milliseconds or "3s" for seconds`,
		"url = \"http://h/\"": "hook[0].name: this key is required",
		"name = \"a\"\nurl = \"http://h/\"\nsecret = \"x\"\nsecret_env = \"X\"": "given more than once",
	} {
		_, err := config.Parse("x.toml", []byte("\n[[hook]]\n"+keys+smallest), nil)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

func TestDiscovery(t *testing.T) {
	f, err := config.Parse("x.toml", []byte(`
[consul]
address = "http://127.0.0.1:8500/"
service = "db-{cluster}"
token = "t"
[etcd]
endpoints = ["http://127.0.0.1:1"]
user = "u"
password = "p"
ttl = "12s"
[zookeeper]
servers = ["h:2181"]
[[haproxy]]
cluster = "main"
socket = "unix:/run/haproxy.sock"
server = "writer/primary"
[[proxysql]]
cluster = "main"
address = "127.0.0.1:6032"
password = "p"
writer_hostgroup = 10
`+smallest), nil)
	require.NoError(t, err)
	require.Equal(t, config.Consul{Address: "http://127.0.0.1:8500", Prefix: "lockstep", Service: "db-{cluster}", Token: "t", TTL: 30 * time.Second}, f.Consul)
	require.Equal(t, 12*time.Second, f.Etcd.TTL)
	require.Equal(t, config.ZooKeeper{Servers: []string{"h:2181"}, Prefix: "/lockstep", TTL: 30 * time.Second}, f.ZooKeeper)
	require.Equal(t, []publish.Proxy{&publish.HAProxy{Socket: "unix:/run/haproxy.sock", Server: "writer/primary"},
		publish.ProxySQL{Address: "127.0.0.1:6032", User: "admin", Password: "p", Writer: 10}},
		append(HAProxies(f, "main"), ProxySQLs(f, "main")...))
	require.Empty(t, append(HAProxies(f, "other"), ProxySQLs(f, "other")...))
	stores, closeAll, err := Stores(f)
	require.NoError(t, err)
	require.Len(t, stores, 3)
	require.NoError(t, closeAll())
	require.Equal(t, "db-main", f.Consul.ServiceOf("main"))
	service, err := Service(f)
	require.NoError(t, err)
	require.NotNil(t, service)
	f.Consul.Service = ""
	service, err = Service(f)
	require.NoError(t, err)
	require.Nil(t, service)

	tracer, err := Tracer(t.Context(), f, "v", zerolog.Nop())
	require.NoError(t, err)
	require.Nil(t, tracer)
	f, err = config.Parse("x.toml", []byte("[tracing]\nendpoint = \"http://h:4318/otlp/\"\nauthorization = \"hunter2\"\n"+smallest), nil)
	require.NoError(t, err)
	require.Equal(t, config.Tracing{Endpoint: "http://h:4318/otlp", Authorization: "hunter2"}, f.Tracing)
	require.Len(t, f.Warnings, 1)
	require.Contains(t, f.Warnings[0].String(), `tracing.endpoint = "http://h:4318/otlp/": the Authorization header is sent in the clear: use https`)
	tracer, err = Tracer(t.Context(), f, "v", zerolog.Nop())
	require.NoError(t, err)
	require.NoError(t, tracer.Close(t.Context()))

	second := strings.ReplaceAll(smallest, "main", "Other_1") + "[consul]\naddress = \"http://h\"\n"
	for text, want := range map[string]string{
		"[consul]\naddress = \"127.0.0.1:8500\"":                                   `consul.address = "127.0.0.1:8500": this is not an http or https URL of a host: for example`,
		"[consul]\nservice = \"db\"":                                               `consul.service = "db": no Consul agent is configured: set consul.address too`,
		"[consul]\naddress = \"http://h\"\nservice = \"my.db\"":                    `consul.service = "my.db": "my.db" is not a valid DNS label: use 1 to 63 of a-z, 0-9 and -`,
		second + "service = \"db\"":                                                `all clusters would be in one service: for example "db-{cluster}"`,
		second + "service = \"db-{cluster}\"":                                      `"db-Other_1" is not a valid DNS label`,
		"[consul]\nprefix = \"a/\"":                                                "invalid prefix",
		"[etcd]\nendpoints = [\"http://h\", \"h\"]":                                "element 1: this is not an http or https URL",
		"[etcd]\ncert = \"/dev/null\"":                                             "not a regular file",
		"[etcd]\npassword = \"hunter2\"":                                           "there is a password, but no user: set user too",
		"[etcd]\nttl = \"5500ms\"":                                                 "etcd counts in whole seconds: use 6s",
		"[consul]\nttl = \"9s\"":                                                   "10s",
		"[tracing]\nendpoint = \"h:4318\"":                                         `tracing.endpoint = "h:4318": this is not the http or https URL of a collector: for example "http://127.0.0.1:4318", without v1/traces`,
		"[tracing]\nendpoint = \"http://h/v1/traces\"":                             "without v1/traces",
		"[tracing]\nauthorization = \"hunter2\"":                                   "there is no collector to send traces to: set tracing.endpoint too",
		"[zookeeper]\nservers = [\"h\"]":                                           "element 0: this is not host:port: for example",
		"[zookeeper]\nprefix = \"a//b\"":                                           "this is not a path",
		"[zookeeper]\nuser = \"u\"":                                                "the user or the password is missing: set both user and password",
		"[[haproxy]]\ncluster = \"main\"\nsocket = \"unix:x\"\nserver = \"a/b\"":   "the path of a socket must be absolute",
		"[[haproxy]]\ncluster = \"main\"\nsocket = \"h:1\"\nserver = \"a\"":        `BACKEND/SERVER is expected: for example "writer/primary"`,
		"[[haproxy]]\ncluster = \"main\"\nsocket = \"h:1\"\nserver = \"a/b;quit\"": "BACKEND/SERVER is expected",
		"[[haproxy]]\ncluster = \"x\"\nsocket = \"h:1\"\nserver = \"a/b\"":         `there is no cluster "x": the clusters are main`,
		"[[proxysql]]\ncluster = \"main\"\naddress = \"h\"\nwriter_hostgroup = 1":  `invalid address of the admin interface: for example "127.0.0.1:6032"`,
		"[[proxysql]]\ncluster = \"x\"\naddress = \"h:1\"\nwriter_hostgroup = 1":   `there is no cluster "x": the clusters are main`,
		"[[proxysql]]\ncluster = \"main\"\naddress = \"h:1\"":                      "proxysql[0].writer_hostgroup: this key is required",
		"[[proxysql]]\ncluster = \"main\"\naddress = \"h:1\"\nwriter_hostgroup = 1\n[[proxysql]]\ncluster = \"main\"\naddress = \"h:1\"\nwriter_hostgroup = 1": "this hostgroup is given twice",
		"[[haproxy]]\nsocket = \"h:1\"\nserver = \"a/b\"": "haproxy[0].cluster: this key is required",
	} {
		_, err := config.Parse("x.toml", []byte("\n"+text+smallest), nil)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

func TestOptionalDiscoveryKeys(t *testing.T) {
	const text = `
consul = {address = "http://127.0.0.1:8500", orchestrator_prefix = "/mysql/master/"}
zookeeper = {servers = ["127.0.0.1:2181"], orchestrator_prefix = "mysql/master"}
haproxy = [{cluster = "main", socket = "unix:/s", master_socket = "unix:/m", server = "w/p"}]
proxysql = [{cluster = "main", address = "unix:/p", writer_hostgroup = 10, reader_hostgroup = 0}]
` + smallest
	f, err := config.Parse("x.toml", []byte(text), nil)
	require.NoError(t, err)
	require.Equal(t, "mysql/master", consul(f.Consul).OrchestratorPrefix)
	require.Equal(t, "/mysql/master", f.ZooKeeper.OrchestratorPrefix)
	require.Equal(t, []publish.Proxy{
		&publish.HAProxy{Socket: "unix:/s", MasterSocket: "unix:/m", Server: "w/p"},
		publish.ProxySQL{Address: "unix:/p", User: "admin", Writer: 10, Reader: new(0)},
	}, append(HAProxies(f, "main"), ProxySQLs(f, "main")...))

	_, err = config.Parse("x.toml", []byte(strings.NewReplacer("= 0", "= 10", "mysql/master", "a//b").Replace(text)), nil)
	require.ErrorContains(t, err, "reader_hostgroup = 10: this hostgroup is given twice")
	require.ErrorContains(t, err, `for example "mysql/master"`)
}
