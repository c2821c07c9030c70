// Package replica defines a healthy replica for everything that directs reads: the load balancer checks, the read port, service
// discovery and the router.
//
// A server's labels give its [Problems], and a replica without problems is healthy. If neither the primary nor a healthy replica
// can serve reads, [LastResort] chooses the replicas whose lag is within 10 s of the least. Each monitor decides this from its own
// probes, and marks those servers in its view.
//
// A replica whose errant transactions have changed rows is [Avoided] while another replica is healthy. Each monitor decides that
// too, from the finding that the primary monitor has stored, and labels the replica as drained. Because that can change with each
// tick, it is no drain for the sessions on the ports, for the events, or for a command that waits for a drain.
//
// A router without a daemon takes further problems from package marks.
package replica
