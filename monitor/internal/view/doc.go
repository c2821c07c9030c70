// Package view has what a monitor shows of its cluster, and what follows from that: the health, the diagnoses and the alarm.
// It does no I/O, and imports no part of the engine, so that the consumers of a view link none. Package monitor gives users
// the types under its own name.
//
//   - The data is in view.go, server.go, monitors.go and operations.go, and facts.go has what users do not see.
//   - diagnosis*.go finds the root causes among the faults of a view, and words them.
//   - alarm*.go decides what in a diagnosed view needs an operator.
package view
