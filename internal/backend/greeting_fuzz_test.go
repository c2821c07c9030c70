package backend

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The connection id does not depend on how the network splits the greeting.
func FuzzGreeting(f *testing.F) {
	f.Add([]byte("\x20\x00\x00\x00\x0a10.11.0-MariaDB\x00\x07\x01\x00\x00salt"))
	f.Add([]byte("\x05\x00\x00\x00\xff\x10\x04no"))
	f.Fuzz(func(t *testing.T, packet []byte) {
		packet = packet[:min(len(packet), maxGreeting)]
		whole, split := &lockConn{head: packet}, &lockConn{}
		whole.parseGreeting()
		for i := 0; i < len(packet) && !split.done; i++ {
			split.head = packet[:i+1]
			split.parseGreeting()
		}
		require.Equal(t, whole.known, split.known)
		require.Equal(t, whole.threadID, split.threadID)
	})
}
