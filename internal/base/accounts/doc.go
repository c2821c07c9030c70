// Package accounts owns what Lockstep knows about the servers' accounts: the SQL that creates the monitor's account, the
// grants that each feature needs, the accounts that can write to the state table, the clients that a successor would
// refuse, and whether a replica can log in. The package does no I/O.
package accounts
