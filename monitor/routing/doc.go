// Package routing is a database/sql router over the servers of one cluster: writes
// go to the server that is the primary, reads to replicas that are good enough for
// them, and a failover is a pause.
//
// The package is meant for use. Most programs need only [Open], [Options], a [Source], the [Router]
// and a [Level].
//
// A [Router] follows a [Source]: a monitor in the same process ([FromMonitor]), a
// lockstepd ([FromURL]), or the locks on the servers alone ([FromLocks]). It gives
// handles of type *sql.DB, and a driver.Connector for what makes its own, so that
// sqlx and ORMs work as they are:
//
//   - [Router.Primary] for writes;
//   - [Router.DB] and [Router.Connector] for everything: plain queries
//     and read-only transactions are reads of a [Level]; Exec and all other
//     transactions go to the primary;
//   - [Router.Replica] for several reads on one server that is chosen now.
//
// A query that writes or locks, or may do so, goes to the primary too; a hint in a
// comment overrides that (see [Router.Connector]). Sessions on replicas are read-only,
// and no session passes from one handle to another.
//
// # Levels and tokens
//
// [Strong] reads from the primary. [Session] reads from a replica that has all that a
// [Token] asks for. [Eventual] reads from a replica that is provably not older than
// given. [Any] reads from any replica. Where no replica will do, the primary is read
// from, or with Options.NoFallback the read fails with [ErrNoReplica].
//
// A token comes from a write ([Router.Write], [Router.Exec]), or from a [Tracker] in
// the context of a request: writes made with that context are noted, and reads with
// it see them. The text of a token fits into a cookie; what comes back from a client
// is parsed strictly, and with Options.TokenKey only what was given out is accepted.
//
// # Safety
//
// Nothing is sent to a server that the view does not name as the primary, or once
// the view has expired; this is asked before every statement and commit. Each new
// connection for writes asks the server itself, in one round trip, whether its
// primary lock and server lock are held by one connection and whether it is
// writable; else it is closed again ([ErrNotPrimary]). When the primary changes, the
// idle connections to the old one are closed, and those in use are not used again;
// with Options.HardCut they are cut. Otherwise they are cut when the source reports that
// the server does not answer, or if it has not become a replica after Options.DialTimeout.
// A commit that may not be sent becomes a rollback. If a context ends during a commit or a
// rollback, the router waits DialTimeout for the answer, and then closes the connection.
//
// What fails because of that matches [ErrPrimaryChanged]. Where it is not known
// whether the server has carried it out, it matches [ErrOutcomeUnknown] too, and
// nothing but the caller's own word ([RetryUnknown]) makes the router send it again.
// [Router.Retry] begins a transaction again that was certainly not committed.
//
// Under lossless semi-sync, a KILL or a shutdown can make the primary confirm a commit that no replica has. After a slow
// commit, or while commits are stalled, the router therefore asks the server, and returns [ErrOutcomeUnknown] unless the
// commit was acknowledged or a replica receives it in time; see docs/design/killed-commits.md#the-go-router. That needs one of
// this package's sources: a [View] that a program has made itself says nothing about semi-sync.
//
// With Options.HoldWrites what needs the primary waits for one. A statement outside a
// transaction that the old primary refused as read-only is then sent to the new one,
// unseen by the caller.
//
// If a context ends while rows are being read, database/sql returns only the context's error. A
// tracker still records the possible write.
//
// Retry and Write run a function in a transaction and repeat it, up to Retries times, if it
// certainly did not commit: after a lost primary, a refused commit, a deadlock (1213), a lock wait
// timeout (1205), a snapshot conflict (1020) or one of RetryCodes. They repeat an unanswered commit
// only with RetryUnknown. They do not detect implicit commits by DDL.
//
// A switchover waits for open transactions, running statements and unread rows, up to its time limit.
// New writes wait for up to 15 s, even without HoldWrites.
//
// LOAD DATA is not resent, because its reader may be consumed: it is rolled back and returns
// ErrPrimaryChanged.
//
// # Sessions
//
// A server session belongs to one handle and ends when that handle is closed. Variables, locks,
// temporary tables and open transactions never reach another handle. Call Connector once for each
// sql.OpenDB.
//
//   - Put settings for all sessions in the DSN. SET affects one session on the primary only.
//   - A *sql.Conn starts on the server of its first statement. It moves from a replica to the
//     primary when a statement needs the primary, and stays there. A later token or hint does not
//     move it to a replica. After a failover it returns ErrPrimaryChanged, because its session does
//     not exist on the new primary.
//   - In a switchover, a *sql.Conn outside a transaction waits and continues on the new primary. If
//     its session may hold state (after SET, GET_LOCK, CALL, DDL or the like), it continues for 1 s,
//     and its next statement waits. That statement runs if the switchover is undone and the session
//     still exists, and otherwise fails unsent with ErrPrimaryChanged. A statement also gets
//     that error if it asks the new session about the old one, such as with LAST_INSERT_ID() or FOUND_ROWS().
//   - Returning driver.ErrBadConn from Conn.Raw ends the session, which rolls back and releases its
//     locks.
//   - Give a migration tool its own r.DB(routing.Strong): it must not read its version table from a
//     replica, and golang-migrate closes the handle that it is given. If the handle from Primary() or
//     Replica() is closed, the next call opens a new one.
//   - Each connection of a *sql.DB has at most one session on each server, and those end with it. The
//     limits and lifetimes of the *sql.DB therefore apply to each server. The router's own handles keep
//     up to 256 idle connections, and one from sql.OpenDB two, unless SetMaxIdleConns says otherwise.
//
// Transactions and the handles from Primary() and Replica() are never split and ignore hints.
// Sessions on replicas are read-only, so a write fails there whatever the account's privileges.
// GET_LOCK succeeds on a replica but does not exclude clients of other servers. The router cannot
// see a function that is called inside a view: use a hint.
//
// # Replica selection
//
// By default, a read goes to the replica with the fewest outstanding requests among those that meet
// the consistency level. The options narrow that choice in this order:
//
//  1. Replicas that are marked Standby are left out, unless there are no others.
//  2. Only the replicas of one site are kept: the first of Sites that has any.
//  3. Your Filters are applied.
//  4. Policy selects one replica (LeastOutstanding, Weighted, RoundRobin or Random), or your
//     Picker does.
//
// A replica that is drained, in maintenance, damaged or being repaired gets no new reads after two
// intervals at most, and loses its idle sessions. Maintenance and repairs also cut the other
// sessions, after a second. [FromLocks] and a passive monitor need SELECT on the monitors' schema to
// see all that. Without it no replica qualifies, not even while there is no primary. The first read
// that is affected logs the GRANT through slog.Default, and [ErrNoReplica] repeats it.
//
// Sticky keeps the reads of a tracker on one replica, and Hedge repeats a slow read on a second
// replica.
//
// A read that loses its connection to a replica is repeated once. A read that times out is not.
// After CircuitAfter consecutive failures, the router skips a replica for CircuitWait, which
// doubles up to 30 s. When the replica returns, it reaches its full share of the reads over
// SlowStart.
//
// # Differences from go-sql-driver/mysql
//
// docs/connect/go-driver.md#differences-from-go-sql-drivermysql lists the differences, and that page also has the limits of
// the pools. In addition, a write with a tracker resets ROW_COUNT(), so use Result.RowsAffected.
//
// # Not in here
//
// No rewriting of SQL, no sharding, no distributed transactions, no pool that is shared
// between processes.
package routing
