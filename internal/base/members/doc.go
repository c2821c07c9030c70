// Package members owns the server list that a cluster stores on its servers, the rules by which it changes, and the kinds
// of members, such as witnesses and lost servers. docs/design/election.md#changing-the-server-list-safely has the safety
// argument. The package does no I/O. Other versions of Lockstep read its JSON and its table, so they must stay compatible.
//
// A witness is a server that only votes. The word "witnessed" is unrelated: in [Reader], a list is witnessed if the monitor that
// holds a server's lock announces that list. A term is a generation of the server list, and only lockstepctl recover begins a new
// term; see docs/design/election.md#terms.
package members
