package config

import (
	"slices"
	"time"
)

// kind is the type of a key.
type kind uint8

const (
	kindString kind = iota
	kindSecret      // a string that is never printed
	kindBool
	kindInt
	kindDuration // a string with a unit
	kindEnum     // a string out of choices
	kindStrings  // an array of strings
	kindTable    // [key]
	kindNamed    // [key.NAME], any number of tables by name
	kindList     // [[key]], any number of tables in order
)

// key describes one key of the configuration.
type key struct {
	name string
	kind kind
	// required keys have no default.
	required bool
	// def is the default: string, bool, int64, time.Duration or []string. A key
	// without one is empty unless given.
	def any
	// defDoc is put in the reference in place of def.
	defDoc string
	// unit is put in the reference for numbers that are not durations.
	unit string
	doc  string
	// min and max bound integers (int64) and durations, if not nil.
	min, max any
	// choices are the values of an enum, or the words that a boolean also accepts.
	choices []string
	// check looks at a string, or each of an array of strings, and returns what
	// stands for it in the result. Not asked about an empty value that is the
	// default.
	check func(string) (string, *fault)
	// hide keeps a refused value out of messages, since people may put a secret
	// there by mistake.
	hide bool
	// store is set for the keys of operations, other than the variants of a password.
	store store
	// keys are those of a table.
	keys []key
	// limit is the maximum number of tables, or 0 for none.
	limit int
}

// MaxFailcount is the largest failcount.
const MaxFailcount = 1000

var logLevels = []string{"trace", "debug", "info", "warn", "error"}

var tlsModes = []string{TLSDisabled, TLSPreferred, TLSRequired, TLSVerifyCA, TLSVerifyIdentity}

// schema is the whole configuration.
var schema = []key{
	{name: "log_level", kind: kindEnum, def: "info", choices: logLevels,
		doc: "Minimum level of log messages."},
	{name: "log_format", kind: kindEnum, def: "json", choices: []string{"json", "console", "auto"},
		doc: "json writes one object per line, console writes text, and auto writes text only to a terminal."},
	{name: "max_failovers", kind: kindInt, def: int64(0), min: int64(0), max: int64(1000), unit: "clusters",
		doc: "Maximum number of clusters that fail over automatically within max_failovers_within; 0 for no limit. Many failures " +
			"at once may mean that their site or this host has failed."},
	{name: "max_failovers_within", kind: kindDuration, def: 10 * time.Minute, min: time.Second,
		doc: "Time window of max_failovers."},
	{name: "http", kind: kindTable, doc: "The daemon's HTTP listener.", keys: httpKeys},
	{name: "agent", kind: kindTable, doc: "The listener for HAProxy agent checks.", keys: agentKeys},
	{name: "hook", kind: kindList, doc: "A command or webhook that runs on events. See docs/reference/hooks.md.", keys: hookKeys},
	{name: "consul", kind: kindTable, doc: "Publishes the primary in Consul's key-value store and registers the servers. " +
		"See docs/connect/proxies.md.", keys: consulKeys},
	{name: "etcd", kind: kindTable, doc: "Publishes the primary in etcd. See docs/connect/proxies.md.", keys: etcdKeys},
	{name: "zookeeper", kind: kindTable, doc: "Publishes the primary in ZooKeeper. See docs/connect/proxies.md.", keys: zookeeperKeys},
	{name: "haproxy", kind: kindList, doc: "A server entry in a local HAProxy that the daemon points at the primary. " +
		"See docs/connect/proxies.md.", keys: haproxyKeys},
	{name: "proxysql", kind: kindList,
		doc: "A local ProxySQL whose hostgroups the daemon maintains. See docs/connect/proxies.md.", keys: proxysqlKeys},
	{name: "tracing", kind: kindTable, doc: "Exports a trace of each operation. See docs/reference/metrics.md#traces.", keys: tracingKeys},
	{name: "cluster", kind: kindNamed, doc: "A replication cluster. At least one is required.", keys: clusterKeys, limit: maxClusters},
}

var httpKeys = []key{
	{name: "listen", def: "127.0.0.1:8990", check: checkListen,
		doc: "host:port to listen on for the API, metrics and health checks; empty for none."},
	{name: "allow_remote", kind: kindBool, def: false,
		doc: "Allow a non-loopback listen address. Without token_file or client_ca, remote clients can read everything but cannot " +
			"send commands."},
	{name: "token_file",
		doc: "File with one token per line: role (read or operate), name, and the token or sha256:HEX_DIGEST. Reloaded on SIGHUP."},
	{name: "tls_cert", doc: "PEM file with the daemon's certificate, for HTTPS; needs tls_key. Reloaded when it changes."},
	{name: "tls_key", doc: "PEM file with the key of tls_cert."},
	{name: "client_ca",
		doc: "PEM file with the CAs of client certificates. A verified client can read; with the organizational unit operate it " +
			"can also send commands. Requires tls_cert."},
}

var agentKeys = []key{
	{name: "listen", def: "", check: checkListen,
		doc: "host:port to listen on; empty for none."},
	{name: "allow_remote", kind: kindBool, def: false,
		doc: "Allow a non-loopback listen address. Remote clients can see which servers are usable but cannot change anything."},
}

var clusterKeys = slices.Concat(monitorKeys, portKeys, operationKeys, replicationTLSKeys, []key{
	{name: "server", kind: kindList, doc: "A server of the cluster. At least one is required.", keys: slices.Concat(serverKeys, replicationTLSKeys), limit: maxServers},
})

var monitorKeys = withRanges([]key{
	{name: "flavor", kind: kindEnum, def: FlavorAuto, choices: []string{FlavorMariaDB, FlavorMySQL, FlavorAuto},
		doc: "Server product; auto detects it."},
	{name: "user", required: true, check: checkNotEmpty,
		doc: "Account that the monitor uses on the servers."},
	{name: "password", kind: kindSecret, doc: passwordDoc},
	{name: "password_file", doc: passwordFileDoc},
	{name: "password_env", check: checkVariable, hide: true, doc: passwordEnvDoc},

	{name: "cluster_id", check: checkName,
		doc: "Identity of the cluster, the same on all its monitors. A copy of the cluster, such as staging, needs another. " +
			"lockstepctl init and secure write it. See docs/setup/security.md#the-clusters-identity-and-key."},
	{name: "cluster_key", kind: kindSecret,
		doc: "Secret that signs the stored server list, the same on all monitors; at least 16 characters. Needs cluster_id."},
	{name: "cluster_key_file", doc: "File that contains only the key."},
	{name: "cluster_key_env", check: checkVariable, hide: true, doc: "Environment variable that holds the key."},

	{name: "interval", kind: kindDuration, def: 2 * time.Second,
		doc: "Time between probes of the servers."},
	{name: "timeout", kind: kindDuration, def: 3 * time.Second,
		doc: "Timeout of each connection attempt and query."},
	{name: "failcount", kind: kindInt, def: int64(0), min: int64(0), max: int64(MaxFailcount), unit: "intervals",
		doc: "Probes that a silent primary must miss before it is replaced; 0 for the smallest safe number. This is no grace period: " +
			"dead_primary_delay and silent_primary_delay can replace the primary sooner. " +
			"See docs/operate/tuning.md."},
	{name: "allow_unsafe_failcount", kind: kindBool, def: false,
		doc: "Accept a failcount so low that two monitors could act at once."},
	{name: "wait_timeout_floor", kind: kindDuration, def: 5 * time.Second,
		doc: "Minimum time before a server releases the locks of an unreachable monitor."},
	{name: "lag_limit", kind: kindDuration, def: 10 * time.Second,
		doc: "A replica with more lag than this is labelled Lagging. A primary that may have been replaced serves the read port " +
			"for this long. 0s disables both limits."},

	{name: "quorum", kind: kindEnum, def: QuorumMajorityOfAll,
		choices: []string{QuorumNone, QuorumMajorityOfRunning, QuorumMajorityOfAll},
		doc:     "Whether a monitor needs a majority of all servers or of the running ones in order to act. Use none only with a single monitor."},
	{name: "server_lock", def: "maxscale_mariadbmonitor", check: checkLock,
		doc: "Name of the lock that represents a server's vote. Must be the same on all monitors of the cluster."},
	{name: "primary_lock", def: "maxscale_mariadbmonitor_master", check: checkLock,
		doc: "Name of the lock that marks the primary. Must be the same on all monitors of the cluster."},
	{name: "trusted_lock_users", kind: kindStrings, def: []string{}, check: checkNotEmpty,
		doc: "Accounts of other monitors, such as MaxScale, whose locks are trusted. If any are listed, an unreachable primary is " +
			"replaced later, because MaxScale keeps using it longer."},
	{name: "passive", kind: kindBool, def: false,
		doc: "Watch only: take no lock and change nothing."},
	{name: "monitor_name", check: checkLabel, defDoc: "the host name",
		doc: "Name of this monitor, shown to operators and other monitors."},

	{name: "tls", kind: kindEnum, choices: tlsModes, defDoc: "`\"preferred\"`",
		doc: "TLS mode of the monitor's connections. preferred connects without TLS if the server has none or the handshake fails. " +
			"verify-ca checks the issuer of the server's certificate; verify-identity also checks the host name."},
	{name: "tls_ca", doc: "PEM file with the trusted CAs; by default the system's. Reloaded for each connection."},
	{name: "tls_cert", doc: "PEM file with the monitor's own certificate; needs tls and tls_key. Reloaded for each connection."},
	{name: "tls_key", doc: "PEM file with the key of tls_cert."},
	{name: "tls_server_name", check: checkHost, defDoc: "the host of the address",
		doc: "Host name that verify-identity expects in the servers' certificates."},
})

var serverKeys = []key{
	{name: "name", required: true, check: checkName, doc: "Name of the server, unique in its cluster."},
	{name: "address", required: true, check: checkAddress,
		doc: "host:port where the monitor reaches the server; the port may be left out if it is 3306. IPv6 in brackets. Or " +
			"unix:/path for a socket."},
	{name: "private_address", check: checkTCPAddress, defDoc: "address",
		doc: "host:port where the replicas reach the server."},
	{name: "votes", kind: kindInt, def: int64(1), min: int64(0), max: int64(1), unit: "votes",
		doc: "0 for a server that does not count towards the majority."},
	{name: "promotion", kind: kindEnum, def: PromotionNeutral, choices: []string{PromotionPrefer, PromotionNeutral, PromotionMustNot},
		doc: "Whether the server is preferred as the new primary, has no preference, or is never promoted."},
	{name: "witness", kind: kindBool, def: false,
		doc: "The server is empty and only votes. It is never made a replica or the primary, and gets no clients."},
	{name: "maintenance", kind: kindBool, def: false,
		doc: "Start with the server in maintenance: it votes, but is neither used nor changed."},
	{name: "drain", kind: kindBool, def: false,
		doc: "Start with the server draining: it gets no new connections."},
	{name: "site", check: checkLabel, doc: "Location of the server, such as a data center; free text."},
	{name: "user", check: checkNotEmpty, defDoc: "the cluster's", doc: "Account on this server."},
	{name: "password", kind: kindSecret, defDoc: "the cluster's", doc: passwordDoc},
	{name: "password_file", doc: passwordFileDoc},
	{name: "password_env", check: checkVariable, hide: true, doc: passwordEnvDoc},
	{name: "tls", kind: kindEnum, choices: tlsModes, defDoc: "the cluster's", doc: "TLS mode for this server."},
}

const (
	passwordDoc     = "Password of the account."
	passwordFileDoc = "File that contains only the password."
	passwordEnvDoc  = "Environment variable that holds the password."
)
