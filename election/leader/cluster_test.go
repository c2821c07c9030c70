package leader_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/monitor/monitortest"
)

// distant is a connection with a round trip of 40 ms.
type distant struct{ net.Conn }

func (c distant) Write(b []byte) (int, error) {
	time.Sleep(40 * time.Millisecond)
	return c.Conn.Write(b)
}

// This has the real connections and statements, with the default timing.
func TestRollingRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := monitortest.NewCluster(3)
		defer cluster.Close()
		began, electors, stop := make(chan string, 10), map[string]*leader.Elector{}, map[string]func(){}
		start := func(identity string) {
			cfg := cluster.LeaderConfig("jobs")
			cfg.Identity, cfg.Interval, cfg.Timeout = identity, 0, 0
			cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := cluster.Dial(ctx, network, address)
				return distant{conn}, err
			}
			e, err := leader.New(cfg)
			require.NoError(t, err)
			ctx, cancel := context.WithCancel(t.Context())
			result := make(chan error)
			go func() {
				result <- e.Run(ctx, func(ctx context.Context) error { began <- identity; <-ctx.Done(); return nil })
			}()
			electors[identity], stop[identity] = e, func() {
				cancel()
				require.NoError(t, <-result)
				delete(electors, identity)
				delete(stop, identity)
			}
		}
		defer func() {
			for _, f := range stop {
				f()
			}
		}()
		start("a")
		start("b")
		current := <-began
		for n := range 6 {
			start(fmt.Sprint("new ", n))
			time.Sleep(2*interval + time.Duration(n)*interval/6)
			for _, e := range electors {
				require.Equal(t, current, e.Status().Leader)
			}
			if n == 3 {
				cluster.Freeze("db1")
				time.Sleep(3 * interval)
			}
			require.Empty(t, began)
			stoppedAt := time.Now()
			stop[current]()
			current = <-began
			require.Less(t, time.Since(stoppedAt), 2*interval)
		}
	})
}
