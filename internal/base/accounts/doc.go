// Package accounts owns what Lockstep knows about the servers' accounts: the SQL that creates the monitor's account, the
// grants that each feature needs, the accounts that can write to the state table, and the clients that a successor would
// refuse. The package does no I/O.
package accounts
