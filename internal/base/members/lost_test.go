package members

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnsignedListDoesNotExemptALostServer(t *testing.T) {
	t.Parallel()
	id := NewIdentity("main", "id", "key")
	f := LostFence{List: List{Version: 5_000_000}, Table: Table{Identity: id}}
	var s LostServer
	s.Found.List.Version = 9_000_000
	require.False(t, f.Applies(s), "the server may have a newer key")
	s.Found.Stamp = Stamp{Origin: id.Origin, Key: id.Fingerprint()}
	require.True(t, f.Applies(s))
}
