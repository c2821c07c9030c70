package integration

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// steered is a source that hands its publish function to the test.
type steered chan func(routing.View)

func (s steered) Watch(ctx context.Context, publish func(routing.View)) {
	s <- publish
	<-ctx.Done()
}

// TestRoutingMarks holds writes as a switchover does, and then undoes that. Only open transactions may keep it waiting.
func TestRoutingMarks(t *testing.T) {
	names, err := locks.NewNames("", "", locks.Agreement{})
	require.NoError(t, err)
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		c.Primary().MustExec(t, "CREATE TABLE app.items (n INT PRIMARY KEY)")
		source, view := make(steered), viewOf(c, "s1", time.Hour)
		r := router(t, source, func(o *routing.Options) { o.NoLockCheck = true })
		publish := <-source
		publish(view)
		session := func(statements ...string) *sql.Conn {
			conn := routedConn(t, r.DB(routing.Strong))
			routedExec(t, conn, statements...)
			return conn
		}
		marks := func(want int) {
			serverSays(t, c.Primary(), "SELECT COUNT(*) FROM ("+presence.ListActiveRouters(names.Marker, time.Hour)+") m", fmt.Sprint(want))
		}
		plain, locker := session("INSERT INTO items VALUES (1)"), session("DO GET_LOCK('job', 0)")
		begun, implicit := session("BEGIN"), session("SET autocommit=0", "INSERT INTO items VALUES (2)")
		marks(4)

		view.Drain = &monitor.DrainView{Server: "s1", Hold: true}
		publish(view)
		marks(2)
		require.Equal(t, 2, routedInt(t, implicit, "SELECT COUNT(*) FROM items WHERE n > ?", 0))
		routedExec(t, implicit, "COMMIT")
		routedExec(t, begun, "INSERT INTO items VALUES (3)", "COMMIT")
		marks(0)

		view.Drain = nil
		publish(view)
		require.Equal(t, 1, routedInt(t, locker, "SELECT RELEASE_LOCK('job')"))
		require.Equal(suite.Safety(t), 3, routedInt(t, plain, "SELECT COUNT(*) FROM items"))
		marks(2)
	})
}
