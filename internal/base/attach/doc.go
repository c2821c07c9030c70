// Package attach owns a replica's channel. It decides from which position a server replicates, so that it neither skips
// nor repeats a transaction, and with which threads, TLS settings and network timeout. The monitor's operations, recover
// and prepare share it. Whether the server may replicate at all is decided by operation.PlanRejoin.
//
// # How a replica is attached
//
// The statements that give a channel its source all come from [Change]. The command prepare gives a source only to new replicas,
// and refuses a replica that is stopped. Apart from the login, a change of source involves these choices:
//
//   - Both threads are started, unless an operator has stopped the SQL thread. A stop is an operator's if the thread has no error,
//     the channel has run since the server's start, and Lockstep has not recorded the stop in reconcile.Stops (threads.go).
//   - An encrypted channel stays encrypted, and keeps its verification. A new channel, or one that is refused without TLS, follows
//     the other replicas (tls_usual.go). With replication_tls, all channels are encrypted (tls.go). Without that key, only prepare,
//     server add and a rebuild introduce TLS, after a test of every server (tls_default.go).
//   - A new MySQL channel gets the PRIVILEGE_CHECKS_USER and the related options that its server had before, or that all other
//     servers share (applier_checks.go).
//   - A former primary resumes after its own writes (attach.go).
//   - At a promotion, a MariaDB replica with filters resumes from the last transaction that it has logged, provided that it then
//     applies nothing twice (rewind.go).
//
// # The login of a repointed replica
//
// A replica normally gets replication_user and the replication_tls keys. But commits may wait for it, so a failover does
// not try a doubtful login on a channel that works (Fallback):
//
//   - A channel that has never connected with the configured TLS options keeps its own, and its own account if that is
//     another one. A channel in clear text then stays so.
//   - A channel keeps its account and password if a server refuses replication_user, if that account does not cover a host,
//     or if the monitor cannot verify it and has seen the channel connected.
//   - A channel does not keep an account that has been dropped or whose password has changed. Where the monitor cannot see
//     that, a reload with a new password counts as such a change.
//   - A channel whose own login is being refused keeps nothing, and a former primary has nothing to keep.
//
// If the primary then refuses the kept account, or TLS fails with the kept options, auto_rejoin tries the configured ones
// once, also outside a failover. A MariaDB replica first applies its relay log. A network error changes no login, and an
// encrypted channel always stays encrypted.
//
// A server shows a change of source with its password to every account with PROCESS. A switchover therefore leaves the account out
// (MayOmitPassword) if the replica's only channel is connected as replication_user, the monitor's own login with that account works
// on the same source, and neither the source's grant tables nor a reload show a change of the password since the channel connected.
// No server shows a channel's password, and those times are inexact, so the switchover sends the password as soon as the new
// primary refuses the login. Its rollback always sends the password, because nothing checks the login afterwards.
//
// # Gaps in a binary log
//
// A gap always ends at a restart, so Binlogs reads the header of each file and the first GTID after each restart. It stops
// before the first statement, because commits wait while SHOW BINLOG EVENTS runs. In a file with several GTID domains, it
// looks for the first GTID of each among the first 100 events. It then fetches one event at a time, and skips the
// statements that accompany row events.
package attach
