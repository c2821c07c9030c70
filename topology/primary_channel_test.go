package topology

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// unconnected is a channel to server number n that has never connected.
func unconnected(n int, errno uint64) func(*Server) {
	return func(s *Server) {
		lost(n)(s)
		s.Replication[len(s.Replication)-1].IOErrno = errno
	}
}

func TestDeadChannelDoesNotDemoteThePrimary(t *testing.T) {
	t.Parallel()
	dead := unconnected(2, 2003)
	hasRead := func(s *Server) { s.Replication[0].ReadFile = "binlog.000001" }
	unapplied := func(s *Server) { s.Replication[0].Received = position("0-2-101") }
	for name, c := range map[string]struct {
		servers []Server
		usable  bool
	}{
		"the source is down":               {[]Server{server(1, dead), server(2, down), replica(3, 1)}, true},
		"the source was never seen":        {[]Server{server(1, dead), server(2, neverSeen), replica(3, 1)}, true},
		"the first attempt hangs":          {[]Server{server(1, unconnected(2, 0)), server(2, down), replica(3, 1)}, true},
		"a pair":                           {[]Server{server(1, dead), server(2, down)}, true},
		"the source has returned":          {[]Server{server(1, dead), server(2, readOnly), replica(3, 1)}, true},
		"one in maintenance was left":      {[]Server{server(1, dead), server(2, down), replica(3, 1), replica(4, 2, maintenance)}, true},
		"read-only":                        {[]Server{server(1, dead, readOnly), server(2, down), replica(3, 1)}, false},
		"connected out of sight":           {[]Server{server(1, from(2)), server(2, down), replica(3, 1)}, false},
		"connected until the source died":  {[]Server{server(1, dead, hasRead), server(2, down), replica(3, 1)}, false},
		"about to connect":                 {[]Server{server(1, unconnected(2, 0)), server(2, readOnly), replica(3, 1)}, false},
		"the source is writable":           {[]Server{server(1, dead), server(2), replica(3, 1)}, false},
		"the replica has moved":            {[]Server{server(1, dead), server(2, down), replica(3, 2)}, false},
		"half of the replicas have moved":  {[]Server{server(1, dead), server(2, down), replica(3, 2), replica(4, 1)}, false},
		"it has something to apply":        {[]Server{server(1, dead, unapplied), server(2, down), replica(3, 1)}, false},
		"another channel of it is running": {[]Server{server(1, dead, from(3)), server(2, down), server(3, readOnly)}, false},
	} {
		got := choose("s1", c.servers...)
		require.Equal(t, c.usable, got.Name == "s1" && got.Usable, "%s: %s", name, got.Reason)
		require.False(t, choose("", c.servers...).Name == "s1" && choose("", c.servers...).Usable, "%s: it may be a writable replica", name)
	}
}
