package routing

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/marks"
)

func TestUnseenMarksWithoutFallback(t *testing.T) {
	b := newBed(t, 2, func(o *Options) { o.NoFallback = true })
	b.server("s2", func(s *Server) { s.heed(0, marks.Verdict{Unseen: true, Advice: "GRANT SELECT"}) })
	b.show()
	_, err := b.Replica(t.Context(), Any)
	require.ErrorIs(t, err, ErrNoReplica)
	require.ErrorContains(t, err, "GRANT SELECT")
}
