// Package commits owns the question whether a primary's reply may confirm a commit that no replica has. The write port and the
// router both ask it; see docs/design/killed-commits.md.
//
// MariaDB ends the semi-sync wait of a killed session, and then reports success to its whole commit group. MySQL confirms its
// waiting commits when it shuts down. A reply shows nothing of that, but the server counts such commits before it replies. So
// a reply is safe if the count, read after the reply arrived, has not changed. If the count has changed, the reply is safe once
// a replica has received what had been logged by then, or has acknowledged a later commit.
//
// A [Query] reads the counters, a [Ledger] takes in the readings and the [Replication], and its [Verdict] says which replies need
// a check and when they may pass. The package does no I/O and reads no clock. The callers decide when to read, and on which
// connection, and send one query at a time.
package commits
