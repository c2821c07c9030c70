// Package checks runs the probes that are too slow or too risky for the lock connection, and keeps their
// findings. A tick never waits for a periodic check. The package never modifies the servers that it is given.
//
// # What the checks remember
//
// Before the checks are polled, changes.go finds these events in the probes, and forget.go ends the facts that depend on them:
// a restart, a reset (GTIDs that go backwards), a restore (the end of a flashback or a rebuild), a new primary, a gap in the
// probes, and a replacement in the server list. A replacement ends all that a restart, a reset or a restore ends. An answer that
// was in flight across the event is discarded. The intervals of the checks are for what no probe shows, such as SET GLOBAL.
// Checks.Checked reports when the new answers have arrived.
//
// These facts are dropped:
//
//	Binlogs        the purge point and the gaps              restart, reset, restore; read again after a gap
//	binlogSizes    the size of the open file                 restart, reset, restore
//	closedBinlogs  that the log is closed                    restart, restore
//	               bookmarks in the log                      restart, reset, restore
//	rollovers      the last sample                           restart, reset, restore
//	Errant         errant GTIDs, and the previous probe      reset, restore
//	               what those transactions did               restart, reset, restore, new primary
//	harmless       that errant GTIDs changed no data         restart, reset, restore
//	harmlessLogs   the same on MariaDB, and the cursor       restart, reset, restore
//	errantContents their tables and times                    restart, reset, restore; a change of rows is also stored
//	crashedTables  that the tables have been searched        restart
//	activity       locks, dumps, a stalled applier           restart
//	unconfigured   the connected replicas                    replacement
//	Acks           that commits wait                         restart
//	Writes         failed probes, a lock, isolation          restart
//
// These are read again at once, and stay until the answer arrives, because an unfit server would pass for fit without them:
//
//	Settings       variables and filters                     restart, restore; no promotion meanwhile after a replacement
//	damagedTables  tables that are marked as crashed         restart, demotion
//	Disks          free space                                restart, restore
//	connections    that max_connections is reached           restart
//	events         that scheduled events do not run          restart
//	intruders      the inspected holders of the locks        restart; an answer in flight counts, because it reports kills
//	account        accepted and refused logins               restart, restore; all are dropped by a reload or a replacement
//	loginHosts     accounts, and the replicas' addresses     restart, restore; the accounts are dropped while it is down
//	oldLogins      the ages of passwords and connections     restart, restore
//	proxyLogins    that the PROXY header is refused          restart, gap
//
// The last four are in package logins, as are certificates and trust.
//
// Other facts are stored with their subject, and end with it. Acks, Writes, busy and events describe one primary, and so do the
// foreign GTIDs in Errant, which count only while the replica has them. certificates and trust describe the last handshake.
// supply and allClear are confirmed in each tick.
//
// A failed probe is no event, because a failover needs the facts about a dead primary. Neither a gap nor a new primary drops a
// fact that a failover needs. A reset can also go unseen, so a purge point that refuses a server is read again before a rejoin
// or a promotion is planned, even while commits wait.
//
// No event ends evidence about confirmed commits, whose rules are in package evidence: kills, the fallbacks and clients of
// semi-sync, reused GTIDs and rollovers. Nor does one end a search that a crashed primary still awaits, the outside replicas
// that a former primary had, or the highest number of a server's binary logs.
package checks
