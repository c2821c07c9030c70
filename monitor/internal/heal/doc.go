// Package heal repairs a former primary that cannot rejoin, with a flashback, a restart or a rebuild, after saving the
// transactions that only it has. The decisions are in decide.go and flashback_decide.go. See docs/operate/healing.md.
//
// A waiting commit can be confirmed without a replica, so automatic healing first needs a proof that this has not happened.
// docs/design/killed-commits.md#healing lists the proofs.
//
// # The steps of a flashback
//
//  1. Package release disconnects all clients, and only then ends the stuck commits, so that no client is told of a
//     success.
//  2. Package salvage saves the transactions that the primary lacks. It reads them over the replication protocol without
//     acknowledging any, and flushes the file before anything else happens.
//  3. The server is marked like one whose rebuild is unfinished. The mark must reach the server itself, a majority of the
//     servers, and every other server that answers.
//  4. Package undo applies the row events in reverse, unlogged and in one transaction. Each row must match its after-image.
//  5. The GTIDs are removed, which deletes the server's binary logs, and the server rejoins.
//  6. Once it has caught up, every touched row is compared with the primary's, and the mark is removed. If the primary
//     fails before that, its successor can fetch the last commits from the marked server.
//
// The next primary monitor continues a flashback from notes in the server's own state table. If a monitor stops inside step
// 1 without having stored its note, nothing proves that no client was told, and the server is left to the operator.
package heal
