package config

import (
	"fmt"
	"regexp"
	"strings"
)

// foreignFormats recognise the configuration files of other programs.
var foreignFormats = []struct {
	pattern *regexp.Regexp
	fault
}{
	{regexp.MustCompile(`(?im)^[ \t]*(\[maxscale\]|type[ \t]*=[ \t]*(monitor|server|service|listener)\b)`),
		fault{"this is a MaxScale configuration", "convert it with lockstepctl init --maxscale FILE"}},
	{regexp.MustCompile(`(?is)\A\s*\{.*"(MySQLTopology|MySQLOrchestrator|RecoverMaster|InstancePoll|BackendDB)\w*"\s*:`),
		fault{"this is an orchestrator configuration", "it lists no servers, so " + initRemedy}},
	{regexp.MustCompile(`(?im)^[ \t]*\[(mysqld|mariadbd?|client|client-server)\]`),
		fault{"this is a MariaDB or MySQL option file", initRemedy}},
}

const initRemedy = "generate Lockstep's with lockstepctl init --from HOST:PORT"

// foreignFormat names the program that a refused file belongs to; nil if it is not recognised.
func foreignFormat(text string) *fault {
	if strings.Contains(text, "[cluster.") {
		return nil
	}
	const head = 64 << 10
	for _, f := range foreignFormats {
		if f.pattern.MatchString(text[:min(len(text), head)]) {
			return &f.fault
		}
	}
	return nil
}

// foreignKeys map the settings of other programs to what replaces them.
var foreignKeys = []struct{ program, names, counterpart string }{
	{"MaxScale", "monitor_interval", "interval"},
	{"MaxScale", "backend_timeout backend_connect_timeout backend_read_timeout backend_write_timeout", "timeout"},
	{"MaxScale", "cooperative_monitoring_locks", "quorum"},
	{"MaxScale", "passwd monitorpw", "password"},
	{"MaxScale", "monitoruser", "user"},
	{"MaxScale", "servers", "one [[cluster.NAME.server]] table per server"},
	{"MaxScale", "port", `address = "host:port"`},
	{"MaxScale", "socket", `address = "unix:/path"`},
	{"MaxScale", "enforce_read_only_slaves enforce_read_only_servers", "enforce_read_only"},
	{"MaxScale", "enforce_writable_master", "enforce_writable"},
	{"MaxScale", "enforce_simple_topology", "auto_failover and auto_rejoin"},
	{"MaxScale", "servers_no_promotion", `promotion = "must_not" on each of these servers`},
	{"MaxScale", "servers_no_cooperative_monitoring_locks", "votes = 0 on each of these servers"},
	{"MaxScale", "cooperative_monitoring_arbitrator_nodes", "witness = true on each of these servers"},
	{"MaxScale", "handle_events", "move_events"},
	{"MaxScale", "replication_master_ssl", "replication_tls"},
	{"MaxScale", "replication_custom_options", "replication_tls_cert, replication_tls_key and the other replication_tls_* keys"},
	{"MaxScale", "disk_space_threshold", "min_free_disk, which is the free percentage, not the used one"},
	{"MaxScale", "switchover_on_low_disk_space", "switchover_on_low_disk with min_free_disk"},
	{"MaxScale", "maintenance_on_low_disk_space", "drain_on_low_disk with min_free_disk"},
	{"MaxScale", "script script_timeout events", "a [[hook]] table; its events and variables differ"},
	{"MaxScale", "script_max_replication_lag", "lag_limit"},
	{"MaxScale", "write_test_interval write_test_table write_test_fail_action", "write_probe, with a table of its own"},
	{"MaxScale", "primary_state_sql", "promotion_sql_file"},
	{"MaxScale", "replica_state_sql", "demotion_sql_file"},
	{"MaxScale", "ssh_user ssh_keyfile ssh_port rebuild_port", "rebuild_command"},
	{"MaxScale", "ssl ssl_verify_peer_certificate ssl_verify_peer_host", "tls"},
	{"MaxScale", "ssl_ca ssl_ca_cert", "tls_ca"},
	{"MaxScale", "ssl_cert", "tls_cert"},
	{"MaxScale", "ssl_key", "tls_key"},
	{"MaxScale", "admin_host admin_port", "listen in [http]"},
	{"orchestrator", "MySQLTopologyUser", "user"},
	{"orchestrator", "MySQLTopologyPassword MySQLTopologyCredentialsConfigFile", "password or password_file"},
	{"orchestrator", "MySQLTopologyUseMutualTLS MySQLTopologySSLSkipVerify", "tls"},
	{"orchestrator", "MySQLTopologySSLCAFile", "tls_ca"},
	{"orchestrator", "MySQLTopologySSLCertFile", "tls_cert"},
	{"orchestrator", "MySQLTopologySSLPrivateKeyFile", "tls_key"},
	{"orchestrator", "InstancePollSeconds", "interval"},
	{"orchestrator", "MySQLConnectTimeoutSeconds MySQLTopologyReadTimeoutSeconds", "timeout"},
	{"orchestrator", "RecoverMasterClusterFilters", "auto_failover"},
	{"orchestrator", "RecoveryPeriodBlockSeconds RecoveryPeriodBlockMinutes", "failover_block"},
	{"orchestrator", "ReasonableReplicationLagSeconds", "lag_limit"},
	{"orchestrator", "FailMasterPromotionOnLagMinutes", "max_loss"},
	{"orchestrator", "FailMasterPromotionIfSQLThreadNotUpToDate DelayMasterPromotionIfSQLThreadNotUpToDate", "relay_log"},
	{"orchestrator", "PromotionIgnoreHostnameFilters", `promotion = "must_not" on each of these servers`},
	{"orchestrator", "DataCenterPattern DetectDataCenterQuery", "site on each server"},
	{"orchestrator", "PreFailoverProcesses", "fence_command or a [[hook]] table"},
	{"orchestrator", "OnFailureDetectionProcesses PostFailoverProcesses PostMasterFailoverProcesses", "a [[hook]] table"},
	{"orchestrator", "ListenAddress", "listen in [http]"},
	{"orchestrator", "ConsulAddress", "address in [consul]"},
	{"orchestrator", "ZkAddress", "servers in [zookeeper]"},
	{"orchestrator", "RaftEnabled RaftNodes", "quorum; monitors coordinate through the database servers"},
}

// Counterpart says what replaces a setting of MaxScale or orchestrator. Both results are
// empty for other names.
func Counterpart(name string) (program, counterpart string) {
	for _, k := range foreignKeys {
		if _, ok := choose(strings.Fields(k.names), name); ok {
			return k.program, k.counterpart
		}
	}
	return "", ""
}

// foreignHint is the remedy for another program's key, or empty. Such keys stand at the top
// of the file, in a cluster or in a server; elsewhere a name like port means something else.
func foreignHint(keys []key, name string) string {
	program, counterpart := Counterpart(name)
	if program == "" || find(keys, "log_level") == nil && find(keys, "tls") == nil {
		return ""
	}
	return fmt.Sprintf("this is %s's name; use %s", program, counterpart)
}
