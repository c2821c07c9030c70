package config

// clusterGroups arranges the keys of a cluster by task, for the reference.
var clusterGroups = []struct{ title, keys string }{
	{"Accounts and identity", `user password replication_user replication_password cluster_id cluster_key flavor state_schema`},
	{"Client ports", `write_listen read_listen allow_remote hold_timeout lag_limit monitor_site max_client_connections
		proxy_protocol max_catch_up`},
	{"Detecting a failure", `interval timeout dead_primary_delay silent_primary_delay failcount allow_unsafe_failcount
		write_probe trust_evidence`},
	{"Failover and switchover", `auto_failover failover_block auto_ack_after failover_timeout switchover_timeout relay_log max_loss
		same_site_only move_events promotion_sql_file demotion_sql_file keep_connections may_differ`},
	{"Semi-sync and fencing", `no_acknowledger cross_site_semi_sync move_semi_sync fence_command fence_on_lost_majority`},
	{"Repairs and healing", `auto_rejoin enforce_read_only enforce_writable auto_flashback salvage_dir restart_command
		auto_rebuild heal_interval`},
	{"Rebuilds", `rebuild_command rebuild_user rebuild_password rebuild_timeout`},
	{"Disk space", `min_free_disk drain_on_low_disk switchover_on_low_disk`},
	{"Monitors and locks", `quorum passive monitor_name trusted_lock_users wait_timeout_floor server_lock primary_lock`},
	{"Encryption", `tls tls_ca tls_cert tls_key tls_server_name replication_tls replication_tls_ca
		replication_tls_ca_path replication_tls_cert replication_tls_key replication_tls_crl
		replication_tls_cipher replication_tls_verify`},
}

// writtenByInit is the reference's column for lockstepctl init. A test in deploy compares it with the output of init.
var writtenByInit = map[string]string{
	"log_format":           "`\"auto\"`",
	"user":                 "`\"lockstep\"`",
	"password":             "generated",
	"tls":                  "`\"preferred\"`",
	"replication_user":     "`\"lockstep_repl\"`",
	"replication_password": "generated",
	"cluster_id":           "generated",
	"cluster_key":          "generated",
	"auto_failover":        "`true`",
	"auto_rejoin":          "`true`",
	"auto_ack_after":       "`\"2m\"`",
	"silent_primary_delay": "`\"3s\"`",
	"auto_flashback":       "`true`",
	"salvage_dir":          "salvage, in the state directory",
	"interval":             "`\"1s\"`",
	"timeout":              "`\"2s\"`",
	"enforce_read_only":    "`true`",
	"enforce_writable":     "`\"after_restart\"`",
	"write_probe":          "`\"lockstep.heartbeat\"`",
	"write_listen":         "`\"127.0.0.1:4006\"`",
	"read_listen":          "`\"127.0.0.1:4008\"`",
	"hold_timeout":         "`\"30s\"`",
}
