// Package evidence answers the safety questions about a server: whether it may become or stay the primary, whether it may serve
// reads or donate its data, and whether its data may be discarded. The package is pure. Its inputs are the probes and the stored
// records, and whatever is unknown counts against a server.
//
// # The questions
//
// The planners, the readiness verdict, the repairs and healing all ask the following functions. Do not answer these questions
// anywhere else.
//
//   - [Facts.MayLead] decides whether a server may be promoted in a failover.
//   - [Facts.MayHandOver] decides whether the primary may be replaced in a switchover.
//   - [Facts.MayResume] decides whether a restarted primary may become writable again.
//   - [Scene.Unrivalled] decides whether the row "alone" lets a server lead. MayLead and MayResume include it.
//   - [MayServe] decides whether the data of a server is fit for reads, for a vote or for a copy.
//   - [Scene.Omitted] decides whether a filter keeps the readers away from a replica.
//   - [MayDiscard] decides whether healing may discard the transactions that only one server has.
//   - [Scene.FilteredRows] decides whether a rebuild would delete the only copy of rows that a filter has kept from the primary.
//
// Except for Omitted and FilteredRows, these functions answer with a [Verdict]. Its reasons are the refusal codes in
// docs/reference/codes.md. One kind of reason is a [Taint], which leaves a server unused although it looks healthy, for example
// because it has a mark or errant transactions.
//
// # Who may have a commit
//
// A server may lead unless another server has a transaction that it lacks and that a client may have seen committed. Under lossless
// semi-sync, each such transaction is on as many replicas as must acknowledge a commit. The server is therefore also refused if
// that many acknowledgers cannot show what they have received.
//
// On MySQL whose gtid_mode is not ON, GTID sets prove nothing. [CompareReaders] then orders the direct replicas by their coordinates,
// and every server that cannot be compared in that way is an objection.
//
// # The epoch
//
// The [Epoch] is the stored record of the servers that cannot have acknowledged the primary's commits, so that a failover need not
// wait for them. It is not a counter. Every server may acknowledge unless the epoch says otherwise, so a missing or unreadable row
// is safe. The set of the servers that may acknowledge changes as follows:
//
//  1. A server leaves the set when it is both fenced and covered. It is fenced if a failover has replaced it and it has no
//     replication channel. It is covered once enough acknowledgers have received everything that it may have confirmed.
//  2. A server enters the set as soon as it answers, and it is not rejoined until that change is stored. If the server stops
//     answering again, only the primary monitor can know that it has not been rejoined.
//  3. A replica that is merely down never leaves the set, because it reconnects by itself when it starts. Only a monitor that has
//     watched the primary since the replica went down can bound what that replica has received.
//  4. The epoch is stored with the versions that the rows "primary" and "intact" had at the time. If either version differs later,
//     a monitor that does not keep the epoch has acted since, and every server counts as an acknowledger again.
//  5. A fenced server also enters the set while the primary has an unknown semi-sync client. It does so too when the primary
//     monitor stops cleanly, because an operator may then rejoin the server unseen. The server leaves the set again as in step 1.
//
// With cross_site_semi_sync, only the epoch can leave a server out of the set. A replica in the primary's site is then called a
// neighbor, and it leaves the set when it is quiet. A neighbor is quiet if all of these conditions hold:
//
//   - It has started with the replica side of semi-sync off, according to the row "startup".
//   - It does not acknowledge now.
//   - Replicas in other sites have everything that it may have acknowledged before.
//
// A quiet neighbor stays out of the set while it is down, and a failover then gives up the transactions that only this neighbor
// has. The neighbor enters the set when one of the conditions ends, when the primary changes or stops waiting for acknowledgements,
// and before a monitor lets it stand in for another acknowledger.
//
// # Going on alone
//
// One server of a pair may confirm commits without the other, while the row "alone" names it. See [Alone]. Each server has a copy
// of that row, which changes only by a compare-and-swap under the server's lock, and counts only once it has been read back:
//
//  1. A server may confirm alone only while its own copy names it. That copy is written last, after enough others that every
//     monitor which could promote the partner has to read one of them. That is the partner's copy, or a majority of the votes
//     under majority_of_all. See [AloneQuorum].
//  2. A copy that names one server keeps the other from being promoted, reopened or left alone, unless the named server answers, is
//     read-only and has written nothing that the other lacks. The copies are read afresh before each of those steps. A copy does
//     not count if the named server's own copy is known to have been cleared since.
//  3. A failover names its successor before the promotion. Without a third vote, only the successor's copy can be written. That is
//     enough: the former primary can go on alone only by changing that copy, and its commits wait once its replica has left.
//  4. A server gets the row before it replicates again, so that it is not promoted before it has caught up.
//  5. The row ends once semi-sync is on again and the partner has received all that was logged until then. See [Reunion].
//     The named server's own copy is cleared first, so a monitor that dies in between leaves only copies that forbid.
//
// A forced failover and lockstepctl recover override the row, with a version that outranks the copies which they cannot reach.
//
// # Changes made by hand
//
// A monitor undoes what a restart or Lockstep did, and reports what a person did. [Watch] owns that rule, and the row "by hand"
// passes its knowledge to the next primary monitor. Package repair lists the repairs that ask the watch.
//
// No server says who has changed it. So the primary monitor notes how it has found each server, as a [Baseline], and gives that
// baseline up before it sends a statement that could change the server. A difference from a baseline within one run of the server
// is then the work of an operator or another tool. Without a baseline, a change counts as Lockstep's own. A change is respected for
// as long as the server keeps it: a restart ends read_only and a stop, but brings no channel back.
//
// Code that stops a channel or sets the primary read-only outside an operation must first give up the server's baseline through
// store.ByHandRow, or list the stop in reconcile.Stops. Otherwise its change passes for an operator's. The rule also has these
// limits:
//
//   - A change passes for an operator's if its monitor could write the state table nowhere and then died.
//   - A stop by an interrupted lockstepctl prepare passes for an operator's.
//   - An operator's change during an operation passes for Lockstep's.
//
// # Restarts
//
// A restart shows in the server's uptime, which [Boot] interprets. If a step of the server's clock has made the uptime too long,
// the row "runs" corrects Server.StartedAt for all decisions. See [Run].
//
// MariaDB's crash recovery removes unconfirmed transactions that a missing replica may have applied. The same server would reuse
// their GTIDs, and the difference would never show. So the primary moves if one replica stays down, and a later failover does not
// promote the former primary before it has fetched those transactions again. A monitor that never saw the failed primary cannot
// check this.
package evidence
