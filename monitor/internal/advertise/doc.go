// Package advertise decides which server is the primary, whether the view advertises it, and where the primary lock belongs. The
// decision is made once in each tick, and all later phases read it from snapshot.Primary. The package does no I/O.
//
// A monitor without the majority follows the published primary (follow.go). Package follower has the reasons for which such a
// monitor distrusts a primary lock. A monitor with the majority identifies the primary (choose.go), and advertises it unless the
// function objection in lead.go has a reason to wait.
//
// # Which server is the primary
//
// The current primary is the server that the monitor takes for the primary, even while that server is down or read-only. The
// recorded primary is the server that the state table names. The record can lag behind a promotion.
//
// identifyPrimary applies the following rules in order. Each rule can overrule those before it.
//
//  1. After a takeover, the remembered primary no longer counts if the state table has a newer promotion, or if a possible
//     successor has just appeared (takeover.go).
//  2. A remembered primary stays while it is writable or down. It gives way only if the probes show that it was demoted, and a dead
//     channel does not show that (topology/primary.go and topology/primary_channel.go).
//  3. If the monitor remembers no primary, the primary is the writable server with the most replicas, unless the data or the
//     replicas of another server speak against that choice (topology/primary_discover.go).
//  4. If no server is writable, the primary is inferred from the replicas and the data. Such a primary gets no clients
//     (topology/primary_infer.go).
//  5. Until the monitor has advertised a primary, the recorded primary overrules the topology, provided that the data agrees. The
//     recorded primary also stays against a former primary that lacks its writes or its unlogged rows (recorded.go).
//  6. A server that may have confirmed commits alone, according to the row "alone", overrules its partner (alone.go).
//  7. A primary that an operator has set read-only gives way only to a server that has all its transactions (adopt.go).
//  8. A replica that someone has opened while the recorded primary answered may be a copy for a trial. It is chosen only once
//     another member follows it, or an operation names it (adopt.go, and evidence.Scene.MayBeCopy).
//  9. The choice does not change while an operation moves the primary, and a standby cluster has no primary (choose.go).
//  10. A server that another tool has promoted replaces an unreachable primary once the old locks are gone (adopt.go).
//
// Another monitor may have moved the primary while this monitor was not looking. A monitor therefore identifies the primary anew if
// it has advertised none for the notice time, unless it was the primary monitor then and has kept its majority since.
//
// # Promotions by another tool
//
// Rule 10 applies even with auto_failover off. The new primary must be the only writable server, follow no other primary, and be
// fit to lead. At least one replica must be alive, all live replicas must follow the new primary, and none may have received more.
// If the new primary stopped replicating while the old one still answered, it needs every transaction that the monitor saw there.
// Adoption runs no fence_command and sets up no semi-sync. In a pair, no replica can confirm the promotion, so it is not adopted.
package advertise
