// Package planning plans and runs the changes of the replication topology: failover, switchover, rejoin, relocate,
// rebuild and reset-replication. The planners, [Run] and [Detector] are safe only under a monitor's locks. What programs see
// of an operation is in package operation.
//
// A planner is a pure function from what is known of a cluster to a Plan or to
// refusals. A plan is data: ordered steps, each with its server, its statement,
// a time limit, what takes it back and what is true after it; so that it can be
// printed before it is run. A Run carries a plan out, a part a tick: it asks a
// majority of the servers whether the locks are still its own before every
// statement that changes a server, and records each step with its times.
//
// The package promises that a plan never throws away relay log that the new
// primary has received and not applied (unless told to), that a server is
// changed only over the connection that holds its server lock, and that a
// statement whose answer was lost is neither taken as done nor repeated: what
// was seen afterwards decides. It does not decide when a failover is due because
// of locks; Detector says from which instant on that is safe.
//
// # Revoking acknowledgements
//
// With silent_primary_delay, a failover replaces a primary that may still be running, without waiting for its locks. revoke.go has
// the conditions. With a write probe, that also applies to a primary that answers, in two cases:
//
//   - Its storage has stalled. It logs nothing, and the probe fails with a storage error, waits for disk space, or sees InnoDB
//     write nothing. A binary log that is merely busy does not count, because a large commit looks the same. Probes that only hang
//     count after 6 s, or three timeouts if that is less, because network volumes stall for some seconds and recover.
//   - It is cut off from its replicas. A commit waits, no thread is still sending, and every replica runs but receives nothing. All
//     servers must answer promptly, or the network may be bad everywhere. MariaDB sends no heartbeats while it searches the binary
//     log for a GTID, so a search by a replication account excuses the primary for up to a minute.
//
// All acknowledgers are configured replicas, and these steps take them away:
//
//  1. Stop the IO thread of every replica. The old primary gets no acknowledgement for anything new.
//  2. Let the successor apply its relay log, and check that no replica has received more. It then has everything that was ever
//     acknowledged, including commits that the old primary confirms only when it resumes.
//  3. Point every other replica to the successor. Before each, check that all replicas answer, none has restarted, and none
//     receives.
//  4. Promote the successor, which removes its own channel, and publish it.
//
// A stopped IO thread starts again with its server, but steps 3 and 4 change what the servers store. A restart before that ends the
// connection with the replica's server lock, and no statement is sent without it. If the primary recovers before step 4, or a step
// fails, everything is undone, except on a replica on which step 3 hangs. If the monitor dies, the next one decides afresh.
//
// A monitor that has just taken over need not settle first. It holds the server lock of every replica, so its predecessor can
// change none of them, and it sees that none was promoted.
//
// The argument assumes that every my.cnf has read_only=1, and that nobody turns semi-sync off on the old primary or gives it a new
// semi-sync client. A MaxScale relies on the lock times, and goes unnoticed if it shares Lockstep's account and has never held a
// lock.
package planning

// To learn the package, start with PlanSwitchover. The interpreter runs lanes of steps. The main lane, Plan.Steps, includes the
// promotion, and is rolled back if it fails before the promotion. The lanes of the duties run in parallel afterwards, and a failure
// there is only a warning. Package reconcile describes the duties.
//
// The planners are in plan_*.go, the kinds of step in step_*.go, and the interpreter in run*.go. The other files are:
//
//   - What a planner is given and returns: cluster, plan, refusal.
//   - Whether the primary has failed, and what would follow: detect, revoke, past, forecast, applyrate, activity.
//   - Questions about servers: planner, successor*, progress, relaylog, gap, rewind, stray, unreplicable, privileges.
//   - Steps that several plans share: builder*, conditions, duties, acknowledge*, events, feeds, sessions.
//   - What holds a replica up: applier, lookup, repoints, search.
//   - Rebuild and flashback: copy*, flashback, binlog_number.
//   - What a run sends and records: servers, batch, journal, outage.
