// Package store owns the state that all monitors of a cluster share and that outlives each of them.
//
// The state is a table on every server. The primary monitor writes it wherever it holds the server lock, outside the binary log, so
// it needs no primary, waits for no acknowledgement and does not depend on the topology. Every monitor reads all copies, and the
// newest version of each row counts, except for [AloneRow]. Without a table the state lives in memory only.
//
// [Store] reads, merges and writes the table, and leaves the meaning of each row to that row's type. [Rows] lists the rows. Other
// versions of Lockstep read them, so the name and the JSON of a released row must not change. A monitor ignores a row that it does
// not know.
//
// A write on a read-only MySQL server turns super_read_only off, so sparing.go leaves out those that no failover depends on.
// A write always carries all rows: the copy may have been replaced since it was read.
//
// # The primary and its predecessors
//
// The recorded primary is the server that the row "primary" names. That row can lag behind a promotion. The table has three words
// for the servers that a change of the primary leaves behind:
//
//   - Any former primary is replaced.
//   - A former primary is also deposed, until it rejoins, if a failover has replaced it, if an operator has replaced it without
//     loss (failover/bypass.go), if its predecessor serves again, or if another server serves while it may still be writable.
//     Only a deposed server is healed, and a server is deposed only if the policy has a use for that (healing.go). Otherwise
//     failed.go remembers the server that a failover has replaced.
//   - A server is overruled if a promotion has given up its extra transactions. Those transactions no longer count against the
//     primary.
//
// # Marks
//
// A mark is a stored fact about a server's data that no probe shows: an unfinished rebuild or flashback, unlogged rows, or reused
// GTIDs. A server with reused GTIDs is called a suspect.
//
// Marks belong to the data, and not to a name or an address. Each server's own table has the row "stamp", which names the member
// that the data last was. That row has no time, so no monitor copies it to other servers. When a marked server is removed, the row
// "removed" keeps its marks under that stamp. A server that shows the stamp later gets the marks, whatever its name and address
// are.
package store
