// Package throttle owns the slowing of writers, which bounds the backlog that a failover has to wait for. Each monitor has
// a Meter, which turns its probes into a CommitDelay for the primary and into a Signal. For the writes that the delay does
// not slow, each write port and router has a Pacer, which follows that signal. Pacers do not know of one another: each
// scales its own traffic by the ratio that the whole cluster needs. See docs/operate/throttling.md.
//
// # The signal
//
// The catch-up is a replica's backlog divided by its smoothed apply rate. That is the replica's normal speed, so a failover
// can catch up sooner. A replica that keeps up shows only how fast the primary writes, so throttling starts only after a
// window in which the replica had a backlog throughout.
//
// # The commit delay
//
// The operator's values are stored first, in the row "group commit" of the state table. That table is written outside the
// binary log, so the monitor's own writes do not wait. The delay precedes the wait for an acknowledgement, and the replicas
// keep receiving, so it is not taken for a stall. The write port checks a reply that the delay makes slow, and passes it.
//
// The primary monitor restores the operator's values when the overload ends, when the primary moves, during a pause and when it stops.
//
// # The pacers
//
// All pacers apply about the same ratio, so the total reaches the allowed rate in one step, however many there are. The
// ratio alone would freeze the shares that they had when the throttling began; fairness and leastShare prevent that.
//
// A router takes the limit from its source. A switchover and the shutdown of a daemon end all waits at once.
//
// # Why acknowledgements are not slowed
//
// Slower acknowledgements would also reach the clients that escape both the delay and the pacers. But under
// read_binlog_speed_limit, a replica cannot interrupt its wait for a large event, and all commits share that wait. No
// useful limit bounds it, so the monitor sets none, and only restores the values in the row "speed limits".
//
// A replica may still have a limit from its operator. While it waits, it shows the state "Queueing master event", which
// stall detection counts as progress.
package throttle
