//go:build !linux

package backend

import "time"

// sentAgo is not known here: data may have been sent until now.
func sentAgo(socket) time.Duration { return 0 }

// retransmissions is not known here, so no link counts as lossy.
func retransmissions(socket) uint32 { return 0 }
