package backend

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
)

func TestFormerPasswordLastsUntilTheNewOneWorks(t *testing.T) {
	t.Parallel()
	db := testdb.NewCluster(t, 1, testdb.ClusterOptions{}).Primary()
	srv := Server{Name: "s1", Address: db.Addr(), User: testdb.MonitorUser, Password: testdb.MonitorPassword}
	f := &Fleet{cfg: Config{Now: boottime.Now}}
	p := newProber(f, srv.changeable())
	f.byName.Store(&map[string]*prober{"s1": p})
	logInAfter := func(password string) error {
		db.MustExec(t, "ALTER USER "+testdb.MonitorUser+" IDENTIFIED BY '"+password+"'")
		return LogIn(t.Context(), p.srv, time.Minute)
	}
	f.SetPassword("s1", "new")
	require.NoError(t, logInAfter(testdb.MonitorPassword))
	require.NoError(t, logInAfter("new"))
	require.Error(t, logInAfter(testdb.MonitorPassword))
}
