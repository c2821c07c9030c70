package backend

import (
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
	"github.com/lockstep-ha/lockstep/topology"
)

// execFunc answers the statements that change a fake server.
type execFunc func(sql string) error

func (execFunc) Refresh(*fakedb.Server) {}

func (f execFunc) Exec(st fakedb.Statement) ([]string, [][]string, error) { return nil, nil, f(st.SQL) }

func faultCodes(t *testing.T, f *Fleet) (codes []string) {
	t.Helper()
	servers, _ := f.Observe(t.Context())
	require.Equal(t, topology.Answered, servers[0].Evidence, servers[0].Detail)
	for _, fault := range servers[0].Faults {
		codes = append(codes, fault.Code)
	}
	return codes
}

func TestFenceOfAServerThatReturnsAsMariaDB12(t *testing.T) {
	accepted := make(chan string, 2)
	f, _ := fleetOf(t, fakedb.New(t, fakedb.Options{Version: "12.1.2-MariaDB", Engine: execFunc(func(sql string) error {
		if !strings.Contains(sql, "'ON'") {
			return &mysql.MySQLError{Number: 1231, Message: "Variable 'read_only' can't be set to the value of '1'"}
		}
		accepted <- sql
		return nil
	})}))
	f.Fence([]string{"s1"}, boottime.Now()+time.Hour)
	require.Empty(t, faultCodes(t, f))
	require.Len(t, accepted, 1)
}

func TestRefusedFenceIsAFault(t *testing.T) {
	s := fakedb.New(t, fakedb.Options{Engine: execFunc(func(string) error { return &mysql.MySQLError{Number: 1227} })})
	f, _ := fleetOf(t, s)
	f.Fence([]string{"s1"}, boottime.Now()+time.Hour)
	require.Equal(t, []string{"fence_failed"}, faultCodes(t, f))
	s.SetReadOnly(true)
	require.Empty(t, faultCodes(t, f))
}

func TestFenceBehindWaitingCommitsBlamesNoPrivilege(t *testing.T) {
	f, _ := fleetOf(t, fakedb.New(t, fakedb.Options{Engine: execFunc(func(string) error { return &mysql.MySQLError{Number: 1969} })}))
	f.Fence([]string{"s1"}, boottime.Now()+time.Hour)
	servers, _ := f.Observe(t.Context())
	require.Len(t, servers[0].Faults, 1)
	fault := servers[0].Faults[0]
	require.Equal(t, "fence_failed", fault.Code)
	require.Contains(t, fault.Text, "commits")
	require.NotContains(t, fault.Text, "came back writable")
	require.NotContains(t, fault.Remedy, "privileges")
}

func TestUnusableSettingsOfMariaDB12(t *testing.T) {
	s := fakedb.New(t, fakedb.Options{Version: "12.3.2-MariaDB"})
	s.SetVariable("binlog_storage_engine", "innodb")
	s.SetVariable("read_only", "NO_LOCK_NO_ADMIN")
	f, _ := fleetOf(t, s)
	require.Empty(t, faultCodes(t, f), "monitoring alone works")
	f, _ = fleetOf(t, s)
	f.cfg.Operates = true
	require.Subset(t, faultCodes(t, f), []string{"binlog_storage_engine", "read_only_no_admin"})
}

func TestFenceShowsWhetherTheServerWasWritable(t *testing.T) {
	for _, readOnly := range []bool{false, true} {
		s := fakedb.New(t, fakedb.Options{Engine: execFunc(func(sql string) error {
			if !strings.Contains(sql, "SET GLOBAL") {
				return &mysql.MySQLError{Number: 1064}
			}
			return nil
		})})
		s.SetReadOnly(readOnly)
		f, _ := fleetOf(t, s)
		f.Fence([]string{"s1"}, boottime.Now()+time.Hour)
		servers, _ := f.Observe(t.Context())
		require.True(t, servers[0].Up(), servers[0].Detail)
		require.Equal(t, !readOnly, servers[0].FoundWritable)
	}
}
