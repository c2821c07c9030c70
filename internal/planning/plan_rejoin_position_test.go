package planning

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestRejoinOfAReplicaWhoseLogIsAhead(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		sql, received string
		flush         topology.FlushLevel
		sourceID      uint64
		refused       bool
	}{
		"replay":                        {"No", "0-1-60", "2", 1, true},
		"replay beside the SQL thread":  {"Yes", "0-1-60", "1", 1, true},
		"replay or restore, at a start": {"No", "", "1", 0, true},
		"crash without flushing":        {"No", "", "2", 0, false},
		"applying":                      {"Yes", "0-1-100", "1", 1, false},
	} {
		s := replica(2, 1, probedEarlier)
		s.SlavePos, s.CurrentPos, s.Durability.FlushLog = position("0-1-60"), position("0-1-60"), x.flush
		link := &s.Replication[0]
		link.IO, link.SQL, link.Received, link.SourceServerID = "No", x.sql, position(x.received), x.sourceID
		_, err := PlanRejoin(cluster(server(1), s), policy(), Request{Kind: operation.Rejoin, To: "s2", Automatic: true},
			History{Known: true})
		if x.refused {
			require.ErrorContains(t, err, "SET GLOBAL gtid_slave_pos='0-1-100'", name)
		} else {
			require.NoError(t, err, name)
		}
	}
}
