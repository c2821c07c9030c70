// Package acks owns the choice of the replicas that should acknowledge the commits of a primary, the question whether commits
// can spare a replica, whether a cluster is a pair, and the queries for a server's semi-sync status.
// The planners, the repair rules, the readiness verdict, rolling, server remove and prepare all ask it.
// Which replicas may have acknowledged a commit is a question for package evidence.
package acks
