// Package lockstep is the index of a module that provides automatic failover for MariaDB and MySQL replication.
// It has no code: import one of the packages below.
//
// Several monitors watch a cluster, and share no channel but its servers. Each tries to take a GET_LOCK lock on every
// server. The monitor that holds a majority may fail over, and publishes the primary with a second lock.
//
// # Connecting to a cluster
//
// These packages need a running monitor, in the daemon lockstepd or in your own program.
//
//   - [github.com/lockstep-ha/lockstep/monitor/routing/sqldriver] is a database/sql driver that follows the primary.
//   - [github.com/lockstep-ha/lockstep/monitor/routing] also retries transactions, and reads your own writes from replicas.
//
// # Embedding a monitor
//
//   - [github.com/lockstep-ha/lockstep/monitor] watches a cluster, names its primary, and fails it over.
//   - [github.com/lockstep-ha/lockstep/monitor/configfile] loads the configuration that "lockstepctl init" writes.
//   - [github.com/lockstep-ha/lockstep/monitor/api] serves the HTTP API, which lockstepctl uses.
//   - [github.com/lockstep-ha/lockstep/monitor/events] delivers events, such as a change of the primary.
//   - [github.com/lockstep-ha/lockstep/monitor/publish] runs hooks, and updates service discovery.
//
// # Without a monitor
//
//   - [github.com/lockstep-ha/lockstep/election/leader] elects a leader among your own processes with the same kind of locks.
//   - [github.com/lockstep-ha/lockstep/topology/gtid] parses and compares GTIDs.
//
// # Testing
//
//   - [github.com/lockstep-ha/lockstep/monitor/monitortest] is a cluster in memory, whose servers crash, freeze and return.
//
// The other packages are parts of these. You need them only for the types that these refer to.
// The directory examples has complete programs, and docs/connect/go.md is the guide.
package lockstep
