// Package allowance limits the connections of one daemon to one server, so that a slow server does not get more work. A Limit
// counts connections until the server has ended them, and a Queue decides whose turn it is. An Outbox lets a sender withdraw
// batches that are still waiting, and Copies keeps a batch that hangs from being sent again.
//
// The ports have separate limits for two brief tasks: one connection for the login that resets the count of aborted handshakes,
// and one for each port during a drain. The connections that copy data, read binary logs, undo rows or test a new configuration
// or member are not counted.
//
// # Turns
//
// A query waits for a turn on a side connection. A check that gets no turn within three timeouts is skipped, which counts as a
// timeout of that check. In a secondary, all queries share one connection, and the safety checks go first. The primary monitor
// reserves connections by purpose: see [PlanOf]. State writes hang behind a backup's lock, so a write that overlaps another leaves
// the last connection to operations and repairs.
//
// In the primary monitor, three rules keep a query that hangs from starving a safety check:
//
//   - A quarter of a timeout after its statement was sent, a safety check counts as an ordinary check, and the next safety check
//     gets the connection.
//   - Until the server ends that statement, a repetition waits for one timeout and is then skipped.
//   - A query is overdue once the server has answered a probe that was sent a quarter of a timeout after the query's turn began.
//     If overdue queries leave too few connections for the reservations, as after a promotion, the monitor opens the missing ones
//     beyond the allowance. Ordinary checks wait meanwhile. A frozen server answers no probe, and so gets no more.
//
// # Abandoned connections
//
// A stalled server keeps a session after the client has given up. The daemon therefore closes only its own direction, and counts
// the connection until the server closes the other. In these cases the connection stops counting earlier, so the server can have
// more sessions than the allowance:
//
//   - The connection may hold a vote, or carries a statement of an operation. It is reset at once: its statements must not arrive
//     late, and the next statement may be the one that ends the stall.
//   - It is a follower's lock connection, and the locks' wait_timeout has passed or the server has closed the side connection.
//     Only the probe may be hanging.
//   - It carries a hung write probe, and the process list cannot be read. A failover needs a second failed probe.
//   - It is a spare, and a query needs its place.
//   - TCP is retransmitting, or the daemon does not run on Linux and cannot tell a stalled server from a failed network.
//   - The time [Briefly] or [Long] has passed.
//
// # Limits
//
// A scan of binary logs uses the primary monitor's only unreserved connection to the primary, or a secondary's only side
// connection. Waiting checks run between its statements. A statement that takes longer than one timeout skips test logins, and
// after three timeouts it skips checks. Three skips in a row, or one before a check's first answer, can show as "Not ready".
//
// A login of a safety check that hangs keeps the safety connection until the server ends the session.
//
// A query that hangs in a secondary stops all its checks of that server, until the query ends or the monitor takes over. The
// secondary shows "Not ready" meanwhile.
//
// # Writes on a MySQL replica
//
// To store the state or the server list on a replica, or to disable the events of a server that rejoins, the monitor turns
// super_read_only off for one statement, while read_only stays on. A privileged client can write in that moment, so package store
// leaves out the writes that no failover depends on. [Gate] may postpone a write. The evidence about commits waits only for a lock,
// because a failover without it could lose confirmed rows. Three other designs each have a worse fault:
//
//   - Replicated rows would stop appliers or overwrite newer rows, because operations and earlier releases write each copy
//     separately. Earlier releases would not read a second table, a lagging replica would not show it, and a standby has no
//     primary.
//   - A persisted variable would not be read by earlier releases, and would override the operator's own value in my.cnf.
//   - If the applier were stopped for the write, the START could undo an operator's STOP, a concurrent change of the source would
//     discard the relay log, and a STOP that waits for a long statement would hold up a failover.
package allowance
