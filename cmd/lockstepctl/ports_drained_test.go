package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

func TestWaitDrainedLetsRoutersFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := monitor.View{Ports: []monitor.PortView{}, Servers: []monitor.ServerView{{Name: "s3", State: []string{topology.LabelReplica}}}}
		v.Monitor.Timing.IntervalMS = 1000
		missing := untilDrained()
		require.Contains(t, missing(v, "s3"), "neither drained nor in maintenance")
		v.Servers[0].State, v.Servers[0].Avoided = append(v.Servers[0].State, topology.LabelDrained), true
		require.Contains(t, missing(v, "s3"), "run lockstepctl drain set s3", "readers can return to an avoided replica")
		time.Sleep(time.Minute)
		v.Servers[0].Avoided = false
		require.Contains(t, missing(v, "s3"), "Go programs")
		time.Sleep(2 * time.Second)
		require.Empty(t, missing(v, "s3"))
	})
}
