// Command lockstepctl shows what lockstepd knows of its replication clusters:
// who is the primary and why, what the monitor does, and what is wrong. It gives
// lockstepd the commands of a person: failover, switchover, rejoin and others.
//
// Data goes to the standard output, errors to the standard error.
package main

// This package has the flags and the output. tasks.go lists the commands, and most commands are in a file of their name, such as
// failover.go. Their procedures are in the packages below internal/app:
//
//   - status, wait, failover, switchover and all other commands that ask a daemon use apiclient. An operation is planned and run in
//     the daemon, by internal/planning.
//   - init uses onboard/discover, onboard/draft and maxscale.
//   - certificate uses onboard/discover.
//   - prepare uses onboard/prepare.
//   - check uses check.
//   - server add, server remove and secure use onboard/serverlist. The first two leave a request on the primary, which
//     monitor/internal/membership carries out.
//   - rolling, and the retries of switchover --from, use rolling.
//   - recover uses recovery.
//   - relocate --config uses relocate on MySQL without GTIDs.
