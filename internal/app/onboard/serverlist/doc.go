// Package serverlist owns the side of lockstepctl in a change of the server list. It reads the list from the servers, sets
// a new server up, and leaves requests on the primary, with the credentials of the configuration. The primary monitor does
// the rest. add.go lists the steps of server add.
package serverlist
