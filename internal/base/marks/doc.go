// Package marks tells a router which replicas the monitors keep readers away from, if the router has only its own connections to
// the servers. It serves passive monitors, such as that of the Go driver, and routing.FromLocks. The package does no I/O.
//
// A mark is a maintenance, a drain, an unfinished rebuild or flashback, or a finding that a server's data is damaged. There are two
// places to read marks, and neither has them all:
//
//   - The monitor that holds a server's lock announces whether it treats that server as drained or in maintenance. That includes
//     the settings of its file and its verdicts on the data, and needs no privilege. Rebuilds and flashbacks are not announced, and
//     nothing is announced while no monitor holds the lock.
//   - The state table has the operators' run-time settings, the rebuilds and flashbacks, and the findings. It needs SELECT.
//
// A [Look] reads both on one server, usually in one statement, once an interval. [Memory] combines the results. A replica whose
// marks cannot be seen gets no readers.
//
// # Names
//
// The rows of the table use the monitors' names, which a DSN does not have. Addresses cannot stand in for those names, because a
// host has many spellings. Each server's own copy of the table has the row "stamp" with the name of that server. A clone or a
// restored backup has its donor's stamp until the rebuild has ended. The donor keeps its name if the reader has seen the other
// server's stamp change; otherwise both are in doubt, as is a server without a stamp. A server in doubt counts as drained while
// there is a mark that may be its own. It gets no new readers, but no session is cut for what may be another server's mark.
//
// A DSN does not name the cluster either, and a restored backup can leave the rows of another cluster in the table. The rows that
// count are those of the cluster that has written last.
package marks
