// Package members owns the server list that a cluster stores on its servers, the rules by which it changes, and the kinds
// of members, such as witnesses and lost servers. docs/design/election.md#changing-the-server-list-safely has the safety
// argument. The package does no I/O. Other versions of Lockstep read its JSON and its table, so they must stay compatible.
package members
