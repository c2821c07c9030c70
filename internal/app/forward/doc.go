// Package forward implements the daemon's write and read ports. It forwards TCP connections to the servers
// that a monitor's view allows. It parses no SQL, so authentication and TLS stay end to end.
//
// When the view stops allowing a server, a port closes the connections to it: between two transactions in planned work, and
// at once after a failure. docs/special/long-sessions.md#established-connections lists the cases.
//
// # Readers
//
// A replica that is behind by an unknown time, as it can be after a daemon's restart, counts as lagging. While there is no
// primary and no healthy replica, replica.LastResort chooses the least lagging ones, even if a failover has stopped their IO threads.
//
// View.Service says which servers get readers, and for how long a primary that may have been replaced still does.
//
// # Logins
//
// Each daemon lets at most a quarter of a server's max_connections log in at the same time. Further clients wait.
//
// # Requests that max_catch_up delays
//
// The write port delays only requests outside a transaction, so that a waiting client holds no row locks. With TLS it recognizes
// BEGIN, COMMIT and ROLLBACK by their size. That guess can be wrong, so it expires after longTransaction requests.
//
// # Closing between transactions
//
// A drain asks the server, with the monitor's account, which connections are idle and hold nothing. It closes a connection
// only if no byte has passed since before the question, which works with TLS too. No server shows a transaction that has
// not used a table, so the port reads that state from the replies, or with TLS guesses it from the sizes of the requests.
//
// If the server does not answer, or cannot list all of its open transactions, the drain logs port_drain_failed and
// closes no connection. A switchover then waits only for the statements and transactions that the traffic shows.
//
// The drain first closes connections that have long been idle or that a pool checks with a ping, and then accepts shorter
// and shorter pauses. New connections come last, so that a web request can finish and disconnect by itself.
//
// # Switchovers with several daemons
//
// A switchover announces itself through the servers (monitor/drain.go), and waits about one interval, but at most 5.5 s,
// for the other daemons and the routers to notice. Clients are served meanwhile. Then all daemons hold new connections and
// drain. The switchover goes on when the last has finished, or just after presence.MaxDrain unless a write is executing. It
// does not wait for a daemon that has missed the announcement.
//
// # Which replies are checked
//
// The gate holds back replies that could confirm a killed commit; see docs/design/killed-commits.md#the-write-port. A reply
// itself shows nothing, and with TLS the port cannot even tell a commit from a read. So checkFor chooses these:
//
//   - Every slow reply, which is one that follows a silence of commits.Path.Slow on its connection.
//   - Every reply that was outstanding when a KILL statement passed through the same port without TLS.
//   - Every reply while commits wait and none is acknowledged, because a commit can join a group just before the KILL.
//   - Every reply while MySQL has too few semi-sync replicas, and from the first sign of a shutdown, because MySQL can then
//     confirm a commit that has hardly waited.
//   - The slowest of the others, within the spotBudget.
//
// A check takes one round trip, on a connection that the gate opens while the first client connects. There is only one such
// connection, so a reply that arrives during a check waits for the rest of that check, and then for the next. The checks
// also measure the path: a nearby primary that is so busy that all its checks have been slow counts as distant, until one
// check is fast.
//
// If the server refuses the query (port_check_failed), slow replies wait for the monitor's next probes instead. While MySQL
// also has too few replicas, a fast reply waits for the next refusal, which shows that no shutdown has begun. No other fast
// reply is held while the query is refused.
//
// A server that is shutting down does not answer the query, so the port closes the connections whose replies it holds. On MySQL,
// the port can miss a fast commit if the last replica disconnects and the shutdown begins between two queries. That gap is at most
// a second, or one interval while the query is refused.
package forward
