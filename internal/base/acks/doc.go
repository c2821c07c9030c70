// Package acks owns the choice of the replicas that should acknowledge the commits of a primary, the question whether commits
// can spare a replica, whether a cluster is a pair, and the queries for a server's semi-sync status.
// The planners, the repair rules, the readiness verdict, rolling, server remove and prepare all ask it.
// Which replicas may have acknowledged a commit is a question for package evidence.
//
// If too few of the replicas that will follow a new primary acknowledge, an operation turns semi-sync on in others, delayed and
// filtered ones last. With cross_site_semi_sync, the primary monitor turns it on outside the primary's site and off on the
// primary's neighbors, in every operation and after every restart, even during a pause.
package acks
