package acks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestPartner(t *testing.T) {
	complete := topology.Server{EverSeen: true}
	delayed := topology.Server{EverSeen: true, Replication: []topology.Replication{{Delay: 3600}}}
	acknowledging := delayed
	acknowledging.SemiSync.ReplicaOn = true
	witness := topology.Server{Witness: true}
	for name, tc := range map[string]struct {
		others  []topology.Server
		partner int
	}{
		"one server":                               {nil, -1},
		"two servers":                              {[]topology.Server{complete}, 1},
		"three servers":                            {[]topology.Server{complete, complete}, -1},
		"a witness":                                {[]topology.Server{witness, complete}, 2},
		"a delayed replica":                        {[]topology.Server{complete, delayed}, 1},
		"a delayed replica that acknowledges":      {[]topology.Server{complete, acknowledging}, -1},
		"a third server that has never answered":   {[]topology.Server{complete, {}}, -1},
		"only a delayed replica besides a primary": {[]topology.Server{delayed}, -1},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, tc.partner, Partner(append([]topology.Server{complete}, tc.others...), 0))
		})
	}
}
