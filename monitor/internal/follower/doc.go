// Package follower is the rule by which a process without the majority accepts a published primary.
// Secondary monitors and the router's lock source both use it. The package does no I/O.
//
// # Read leases
//
// A primary with lossless semi-sync can be replaced while views still name it: after silent_primary_delay, or on the other side of
// a split pair. When a view's read lease ends, the write port and the router hold new requests until it is renewed. A successor is
// published only when every read lease has ended (guarantee E4). With i for the interval and t for the timeout, each way to renew a
// read lease has a wait that matches it:
//
//  1. A replica has received an event or a heartbeat since the previous probe. The lease lasts for i + 5t/4 from that probe. The
//     successor waits as long after the first probe that showed each replica's last reception.
//  2. The holder has its own server lock on a replica. That lasts for a lease. The successor waits for the end of the lock's
//     session or, if the session has not timed out, for a lease after the takeover or the replica's restart.
//  3. A replica still has its channel to the primary, or every other server is read-only or refuses connections. The lease lasts
//     for t/4. The successor waits as long after the promotion, by which time all those channels are gone.
//
// The first way normally applies, and its wait passes during silent_primary_delay and the third wait. A lease of the first two
// kinds also ends i + t/2 after the last probe that showed the primary lock. A monitor that can release that lock, as after a
// failure of the storage or a move by hand, therefore waits no longer than that.
//
// The successor of a primary that has stopped does not wait, because the connections to that server are closed. A holder must
// therefore check that a new connection has not reached the server after a restart. The write port and the router do so.
//
// With majority_of_running, servers that are read-only or refuse connections only extend a lease that has not ended, unless they
// show the pledge. A successor could otherwise have confirmed writes and stopped again. If all other servers refuse connections, the
// holder may miss probes for i + 5t/4. In that time a server would have to start, be promoted, confirm a write and stop again,
// and a monitor that does not reach the primary begins the wait of the first way again when a replica has restarted.
//
// A holder that cannot see the replication status, such as FromLocks, substitutes the publisher's last use of the primary lock for
// the first way, provided that it reaches another server too, which with majority_of_running must be read-only. No wait matches
// that exactly.
package follower
