// Package attach owns a replica's channel. It decides from which position a server replicates, so that it neither skips
// nor repeats a transaction, and with which threads, TLS settings and network timeout. The monitor's operations, recover
// and prepare share it. Whether the server may replicate at all is decided by operation.PlanRejoin.
package attach
