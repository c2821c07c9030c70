//go:build !linux

package allowance

// unreachable cannot tell a stalled server from a failed network here, so a closed connection does not count.
func unreachable(Socket) bool { return true }
