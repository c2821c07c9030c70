// Package prepare makes a new or an existing cluster ready for failover. Cluster.Gather reads the servers,
// NewPlan decides without side effects, and Cluster.Apply carries the plan out.
//
// # Persisted values on MySQL
//
// SET PERSIST and INSTALL PLUGIN protect a server until it has its drop-in. A later run removes:
//
//   - a persisted value that equals the drop-in's, if the server has started with the current drop-in, from a file whose name
//     contains "lockstep", and the account that prepares has persisted the value since Lockstep was set up;
//   - a persisted value that contradicts a setting which failover needs, always;
//   - the plugins' rows in mysql.plugin, once every server loads the plugins from my.cnf.
//
// A digest in report_user identifies the drop-in. If the digest is outdated or missing, the first rule covers only the values for
// GTIDs, the appliers and max_binlog_size. A copy replaces mysql.plugin with the donor's, so all servers get the rows back while
// one needs them. A server without its drop-in cannot join if that is impossible, as when a member is down.
//
// # The replication account
//
// A replica's overwritten password cannot be restored, so the new login is checked first. On both flavors, the host from which the
// source sees the replica must match the account. A MySQL replica then connects with START REPLICA USER, which stores nothing, and
// returns to its former account if that fails. On MariaDB, the source's matching accounts must have the configured password,
// REPLICATION SLAVE, and no condition that the replica does not meet. A plugin other than mysql_native_password leaves that open.
package prepare
