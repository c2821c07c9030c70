package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
)

func TestWritesContinueAfterACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := monitortest.NewCluster(3) // db1 is the primary
		defer cluster.Close()
		m, err := monitor.New(cluster.MonitorConfig(), monitor.WithDialer(cluster.Dial))
		require.NoError(t, err)
		ctx, stop := context.WithCancel(t.Context())
		served := make(chan error)
		go func() { served <- serve(ctx, m, cluster.LeaderConfig("runs"), cluster.DSN()) }()
		defer func() { stop(); require.NoError(t, <-served) }()

		time.Sleep(2 * time.Second) // virtual time
		before := cluster.Transactions("db2")
		cluster.Crash("db1")
		time.Sleep(2 * time.Second)
		require.Greater(t, cluster.Transactions("db2"), before)
	})
}
