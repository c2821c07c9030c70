// Package monitor watches one replication cluster of MariaDB or MySQL servers in step
// with other monitors of the same cluster, through advisory locks on the servers
// alone, and tells at any time which server is the primary.
//
// The package is meant for use: [New] with a [Config] that starts from [RecommendedConfig], then [Monitor.Run], [Monitor.View],
// [Monitor.WaitPrimary], [Monitor.Watch], [Monitor.Command] and [Monitor.WaitOperation]; see
// docs/connect/go.md#using-lockstep-from-go. Pass [WithSlog] or [WithLogger], or the monitor logs nothing, not even a wrong
// password.
//
// The configuration's [operation.Policy] says what the monitor may change, such as whether it fails over.
// [github.com/lockstep-ha/lockstep/monitor/configfile.Load] reads the configuration from lockstepd's file.
//
// What it promises: with majority_of_all at most one monitor has the role
// primary at any time; a view is never believed for longer than the locks behind
// it can last; a process that was stopped and goes on offers no primary before
// it has looked at the servers again. Without a Policy that asks for more, and
// without commands, it changes nothing on the servers but the locks of its own connections.
package monitor

// The loop is in internal/watch, and the view's types are in internal/view. This package has the API, and the loop's actor
// (actor.go), which explains the view (explain*.go), raises the alarm and answers commands.
