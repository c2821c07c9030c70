// Package accounts owns what Lockstep knows about the servers' accounts: the SQL that creates the monitor's account, the
// grants that each feature needs, the accounts that can write to the state table, the clients that a successor would
// refuse, and whether a replica can log in. The package does no I/O.
//
// A monitor's own login as the replication user shows only that the account covers the monitor's host. Any refusal of that login
// counts, but not a failed connection or an overloaded server. If the account is limited to certain hosts, or exists for several,
// they are compared with each replica's address in its source's process list, by the server's rules for wildcards, netmasks, host
// names and skip_name_resolve. The primary is taken to connect from its own address if its replicas all do. A more specific account
// hides the right one if it is anonymous or locked, has another password, lacks REPLICATION SLAVE, or requires TLS that the replica
// does not use. An inconclusive comparison does not matter for a replica that is already connected with the account.
package accounts
