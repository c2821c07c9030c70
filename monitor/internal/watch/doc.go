// Package watch is the loop of a monitor: it probes the servers, takes part in the election, decides which server is the
// primary and publishes the view. Start reading at [Watcher.Tick].
//
// What explains a view to operators and what changes the servers is behind [Actor], which package monitor implements. The
// database/sql driver runs a [Watcher] without an actor, so the linker drops the operations from its programs. The watcher must
// therefore only read the runner and the planners' input: it forecasts a failover, but plans and advances no operation.
//
// The files build*.go fill in the view. The others are the phases of a tick, and the configuration.
package watch
