// Package rebuild copies one server's data to another, with a dump, the clone plugin, an operator's command or a function
// of the embedding program, and cleans up after rebuilds that their monitor did not finish.
//
// # The steps of a rebuild
//
// operation.PlanRebuild plans these steps around the copy:
//
//  1. Choose the donor: a running replica of the target's version, within lag_limit, without errant transactions or reused
//     GTIDs. A replica in the target's site is preferred, and then the one with the least lag.
//  2. Record the rebuild in the state table, so that the target is not promoted, rejoined or read from. Until other
//     monitors have read that row, either the target is still intact, or they can see that it has stopped replicating.
//  3. Copy. Commits that wait on the target for an acknowledgement are first ended as in a flashback, because their locks
//     would block the deletion. A failure is harmless while the old data is intact, and the primary may move meanwhile.
//  4. Delete the old data. The monitor must still have the majority, there must be a primary, and the target must have
//     stopped receiving. Another replica, if there is one, must have applied what the target received. Unless forced, the
//     rebuild fails here if the target has GTIDs that the current primary lacks. A target that does not answer is judged by
//     its last probe. operation/copy_needed.go gives up if the cluster has come to need the target, during an outage even
//     before the copy has ended.
//  5. Join. The target is set read-only, gets the GTID position of the copy, and replicates from the current primary with
//     its former delay. The step fails if a client wrote to the target first, which read_only in my.cnf prevents. The mark
//     is removed once the position is set; a rejoin repairs any later failure.
//
// # An unfinished copy does not acknowledge
//
// No failover can get a commit from a server whose data is being replaced, so a repair stops that server's IO thread. Each
// method must also keep the server from acknowledging while no monitor runs:
//
//   - A dump removes the target's channels before its data.
//   - A clone restarts the target with a persisted skip_replica_start. That needs MySQL 8.0.26 and
//     PERSIST_RO_VARIABLES_ADMIN; otherwise the rebuild continues with a warning. An operator's own persisted value is
//     kept, unless the clone is interrupted and repeated.
//   - A rebuild_command must start the target without replication. The shipped scripts copy no channel.
//   - In a flashback, the server has no channel until its transactions are undone. After a failed comparison, however, a
//     restart starts its channel again.
//
// # The clone plugin
//
// Nothing is deleted until a scan of the donor has shown only InnoDB tables. The target gets a clone_valid_donor_list, and
// has super_read_only off during the clone, while read_only stays on. The copy is encrypted if replicas use TLS. If the
// clone fails before it has deleted anything, the target's replication is started again.
package rebuild
