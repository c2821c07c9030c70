// Package reconcile decides what is left to do after a promotion. It compares the stored intent with the probes, and knows nothing
// of the monitor that made the promotion. The monitor that promoted and a monitor that takes over therefore use the same code. All
// functions of the package are pure.
//
// # The intent and its duties
//
// A plan that moves the primary ends at the promotion. Before the plan's first statement, the monitor stores an [Intent] in the
// state table, so that any monitor can finish the operation. The intent names the operation, the two servers and the duties.
//
// A [Duty] is one thing that a server needs after the promotion, such as following the new primary or enabling its events. Every
// duty is harmless to repeat. Its fields hold the decisions that can only be made before the promotion, for example which replica
// starts to acknowledge.
//
// After the promotion, each tick passes the intent and the probes to [Next], which reduces every duty to what its server still
// needs. internal/planning/duties.go turns the result into steps, and the interpreter runs them in one lane for each duty.
//
// # The stages
//
// Once a primary serves, the primary monitor continues according to the [Stage] of the intent. [Review] makes the decision, and
// package runner carries it out.
//
//   - If the stage is [Planned], and the successor serves with the position that the plan required, the monitor records the
//     promotion: the failover, failover_block and the deposed server. It then continues with the stage Promoted.
//   - If the stage is Planned, and another server serves, the monitor withdraws the intent and kills the replication statements
//     that still wait. After a switchover, it also enables the events of the old primary again, and adds the switchover to the
//     history if the switchover's own monitor has not done so.
//   - If the stage is [Promoted], the monitor runs the duties. If the operation that promoted has been lost, a new operation
//     appears in the history, which for a switchover has the same ID. The stage ends when the operation's record is stored.
//   - If the stage is [Ended], the monitor repeats the duties that did not reach the primary. A replica that could not follow is
//     left to a rejoin, which checks the replica's data first.
//
// If the replicas still point to a failed primary, the next monitor plans a failover that adopts the writable successor. That plan
// inherits the stored duties.
//
// # Stopped replication
//
// A second row, [Stops], lists the servers whose replication Lockstep may have stopped. A stop on any other server is an
// operator's. An operation adds a server to the row before it sends the STOP statement. The server is removed when it is seen to
// replicate and no statement is pending there.
//
// Any primary monitor restarts the replication of a listed server, including its external channels. That does not need auto_rejoin,
// but a pause or maintenance suspends it.
//
// An entry under a second key, which statetable.StopKey makes, covers only the IO thread. A server gets that key if an operator has
// stopped its SQL thread, if the server is in maintenance, or once its SQL thread is seen to run and no statement is pending.
package reconcile
