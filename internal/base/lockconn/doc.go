// Package lockconn owns the timing of a monitor's lock connection: how long an answer is awaited, how long it stays valid,
// and how far away the server is. The backend and its model in the simulation both ask it. The package does no I/O.
package lockconn
