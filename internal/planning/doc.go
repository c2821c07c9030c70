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
