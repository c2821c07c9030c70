// Package members owns the server list that a cluster stores on its servers, the rules by which it changes, and the kinds of
// members, such as witnesses and lost servers. The package does no I/O. Other versions of Lockstep read its JSON and its table,
// lockstep.members, so they must stay compatible.
//
// A witness is a server that only votes. The word "witnessed" is unrelated: in [Reader], a list is witnessed if the monitor that
// holds a server's lock announces that list. Readers without the cluster's key follow only such a list. trust.go says which lists a
// monitor believes. Without cluster_id, it can take a restored copy with the same cluster name for its own cluster.
//
// The commands leave their requests on the servers. The HTTP API cannot change the list, because every monitor will send its
// password to an added address.
//
// # Majorities always overlap
//
// With majority_of_all, any two majorities must share a vote (guarantee E1). Four rules keep that true while the list changes:
//
//  1. A version changes at most one vote, so the majorities of consecutive versions overlap.
//  2. Each version has one list. The primary monitor writes a ballot and then its proposal, and reads each back from a majority, as
//     in Paxos. The proposal counts once it is on a majority of the old and of the new voters. A successor completes a proposal
//     that it finds. No write lowers a row's version or ballot, so a late one does no harm.
//  3. A version is stored on a majority of its own voters, witnesses included, before the next is proposed. By rule 1, every
//     majority of the version before it then includes a server with a newer list. Nothing records this: each primary monitor reads
//     the copies under its own locks, and writes those that are missing.
//  4. A vote counts only if the monitor has read that server's table since it took the lock, and found no newer list. Otherwise it
//     adopts that list first. Copies are confirmed only under the lock, so a monitor that missed one has lost that vote, which the
//     settling time covers.
//
// A monitor that has missed any number of changes therefore finds a newer list in every majority that it could count. A monitor
// with cluster_key ignores an unsigned list. That does not break rule 4, because the mark of prepare and secure includes a ballot
// that no monitor without the key can exceed.
//
// A voter's new address takes three versions: the member loses its vote, gets the address, and gets its vote back. Otherwise
// monitors with consecutive lists could count two servers under its name.
//
// The argument assumes that servers keep what they have committed, so server add removes a reinstalled server before it creates the
// monitors' account there. Until it is added again, such a server cannot correct a monitor with an old list, and neither can one
// that was unreachable when it was removed. With majority_of_running, majorities overlap only while the monitors agree on the
// servers that answer.
//
// # Terms
//
// lockstepctl recover stores a list that no majority has chosen, and the operator's confirmation takes the place of the rules. That
// list begins a new term. Its version is the term times 1,000,000, and the term is the Unix time, or one more than the last known
// term if that is higher. It therefore outranks every list that the old majority can still choose, and every term that a restored
// backup has forgotten. The rows that describe the primary get the same version. A monitor that adopts a new term forgets its
// election, its primary and the state that it had read.
//
// The command can be interrupted after each step, and a repetition begins another term. Before each step, it stops if a survivor
// has the list or the primary of another recovery.
//
//  1. The survivors stop receiving, and the new primary applies its relay log. The old list still holds.
//  2. One transaction on each survivor stores the list, the state and the row "closed", under which monitors change no server.
//  3. The command waits until no session with another list holds a survivor's lock, so that no monitor of the old term can act.
//  4. The new primary forgets its source, and the others are pointed at it.
//  5. Semi-sync is set, and the server is made writable. A monitor then clears "closed", unless the server was writable from the
//     start.
//
// The servers that were left out are in the list's field "lost", and influence no decision. Every monitor that may operate visits
// them once per interval without a lock, sets them read-only and stores the new list there. By rule 4, a monitor with the old list
// then loses those votes. The primary monitor also ends such a server's replication and voids its state table before it adds the
// server again. No monitor touches a lost server that has a newer list or another cluster's mark.
package members
