// Package lockconn owns the timing of a monitor's lock connection: how long an answer is awaited, how long it stays valid,
// and how far away the server is. The backend and its model in the simulation both ask it. The package does no I/O.
//
// # Lossy links
//
// A probe normally has one timeout t to answer, and then the monitor closes the connection and loses its locks there. TCP often
// needs longer when packets are lost. With majority_of_all, a monitor on Linux therefore lets a probe on a lossy [Link] wait until
// the lease of the last answered probe ends. Statements that change a server keep their limits. With i for the interval, waiting
// longer is safe for these reasons:
//
//  1. A late answer is as old as its question. Leases and views count from before a probe was sent, and a tenure settles from when
//     its first answer was read. Neither depends on t.
//  2. A vote and a view end with the lease, which is shorter than the notice time, whether or not a probe is waiting.
//  3. A new majority assumes that its predecessor stops using the connection with the primary lock within i + t. A vote behind a
//     lossy link is therefore in doubt once its last answered probe was sent i + 3t/4 ago. If the other servers whose votes are in
//     doubt or not held could form a majority, the monitor begins nothing on that connection except a release, even after the late
//     probes have failed. At i + t it also closes the connection if an exchange there is unanswered. A new majority that includes
//     the primary's own lock needs no such rule, because that connection has then ended.
//  4. A frozen primary is replaced as soon as before, because every delay counts from when the unanswered probe was sent. The
//     holder of the lock stops waiting when the primary has answered no ping for silent_primary_delay.
//
// If such a primary is cut off altogether, the kernel repeats the last probe for longer. A failover that waits for the locks counts
// from the last repetition, and so can start up to t later.
package lockconn
