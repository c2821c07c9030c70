// Package repair decides what the primary monitor corrects on its own between operations. Each [Rule] is a pure function from a
// snapshot to statements, and decides for itself whether a pause suspends it. Package act verifies the majority, sends the
// statements, logs them, and keeps a retry timer for each rule and server.
//
// # Changes made by hand
//
// A monitor undoes what a restart or Lockstep did, and reports what a person did. evidence.Watch tells the two apart. Every
// automatic change, whether a rule or an operation makes it, belongs to one of these groups:
//
//   - Some changes ask the watch first: making the primary writable, automatic switchovers, rejoins, and the removal of the
//     primary's unused channel.
//   - Some changes restore only what a record or a marker value shows to be the work of Lockstep or of a restart. They concern
//     semi-sync on the primary, max_connections, sync_binlog, timeouts, throttling, and the leftovers of operations.
//   - The primary of a pair goes on alone whoever has stopped its replica, except during a pause. Package act does that.
//   - Healing concerns only a server that has been deposed.
//   - A replica is repointed if its source fails or refuses it, and the primary's side of semi-sync is turned off on a replica.
//     Without these changes the replica would apply nothing more, whoever has set it up.
//   - The acknowledgers of cross_site_semi_sync and the replication passwords follow the configuration, because the configuration
//     says what the operator wants.
//   - Setting a second server read-only, fencing, and removing a channel to a deposed primary keep a second server from taking
//     writes. They are done whoever has changed the server.
//
// An operator who has set the primary read-only may be moving it by hand. The rules then leave the primary's side of semi-sync on
// for a replica that may be about to be promoted. They also leave one other server writable if the operator has opened it and it
// has all transactions of the primary. If that server has written and nobody follows it, the primary stays read-only even across a
// restart, until the operator has chosen between the two. See by_hand.go.
package repair
