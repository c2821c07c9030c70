package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

func TestForceIsAdvisedOnlyWithAMajority(t *testing.T) {
	v := View{Holder: HolderCanFailOver}
	require.False(t, awaitsFailover(&v), "a forecast")
	v.Operations.Failed = true
	require.True(t, awaitsFailover(&v))
	view.FactsOf(&v).Outage.TooEarly = true
	require.False(t, awaitsFailover(&v), "the primary may yet answer")
	view.FactsOf(&v).Outage.TooEarly, v.Holder = false, HolderNone
	require.False(t, awaitsFailover(&v))
}

func TestSlowLoginsMayPassUntilTheyHaveLasted(t *testing.T) {
	var b barring
	v := View{Primary: &Endpoint{Name: "s1"}}
	slow := []FaultView{{Code: "no_new_connections", Server: "s1"}}
	v.Faults = slow
	require.True(t, b.mayPass(&v, time.Hour))
	v.Faults = nil
	require.False(t, b.mayPass(&v, time.Hour+10*time.Second))
	v.Faults = slow
	require.True(t, b.mayPass(&v, time.Hour+barredFor), "a second slow login")
	require.False(t, b.mayPass(&v, time.Hour+2*barredFor))
}
