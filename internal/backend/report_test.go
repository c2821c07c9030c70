package backend

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/fakedb"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/locks"
)

func TestReportTravels(t *testing.T) {
	t.Parallel()
	testReportTravels(t, fakedb.New(t, fakedb.Options{}).Addr(), "monitor", "")
}

func TestReportTravelsThroughALockedServer(t *testing.T) {
	suite.Extended(t)
	for version, seal := range map[string]string{"": "read_only", testdb.MySQL: "super_read_only"} {
		t.Run(seal, func(t *testing.T) {
			s := testdb.New(t, testdb.Options{Version: version, Operate: true})
			s.MustExec(t, "SET GLOBAL "+seal+"=1")
			backup, _ := fleetAt(t, s.Addr(), testdb.MonitorUser, testdb.MonitorPassword)
			backup.Observe(t.Context())
			require.NoError(t, backup.Do(t.Context(), []Action{{Server: "s1", Kind: Ask, SQL: "FLUSH TABLES WITH READ LOCK"}})[0].Err)
			testReportTravels(t, s.Addr(), testdb.MonitorUser, testdb.MonitorPassword)
		})
	}
}

func reportOf(faults int) report.Packed {
	var r report.Report
	for i := range faults {
		r.Faults = append(r.Faults, report.Problem{Code: "errant", Text: fmt.Sprintf("%x %x", sha256.Sum256(fmt.Append(nil, i)),
			sha256.Sum224(fmt.Append(nil, i)))})
	}
	return report.Pack(r)
}

func testReportTravels(t *testing.T, address, user, password string) {
	t.Helper()
	ctx, channel := t.Context(), report.NewChannel("marker", "key")
	leader, _ := fleetAt(t, address, user, password)
	follower, _ := fleetAt(t, address, user, password)
	leader.Observe(ctx)
	leader.Do(ctx, []Action{{Server: "s1", Kind: TakeServerLock}})
	follower.Observe(ctx)
	state := func(known report.Header) report.State {
		_, rows := leader.Observe(ctx)
		require.Equal(t, locks.Self, rows[0].ServerLock.State)
		follower.SetReport(report.Exchange{Channel: channel, Known: known})
		follower.Observe(ctx)
		return follower.ReportSignals()["s1"].State
	}
	require.Equal(t, report.Absent, state(0))
	var known report.Header
	for _, faults := range []int{5, 28, 5} {
		sent := reportOf(faults)
		leader.SetReport(report.Exchange{Channel: channel, Leads: true, Own: sent})
		require.Equal(t, report.Changed, state(known))
		got, err := channel.Fetch(follower.ReportSignals()["s1"].Holder, func(sql string) ([]sqlrows.Table, error) {
			require.True(t, shareable(sql), "a read needs no login")
			return follower.Look(ctx, "s1", sql)
		})
		require.NoError(t, err)
		require.Equal(t, sent, got)
		known = got.Header()
		require.Equal(t, report.Unchanged, state(known))
	}
	leader.SetReport(report.Exchange{Channel: channel, Leads: true})
	require.Equal(t, report.Nothing, state(known))
	leader.SetReport(report.Exchange{Channel: channel})
	require.Equal(t, report.Absent, state(known))
	left := leader.Do(ctx, []Action{{Server: "s1", Kind: Ask, SQL: "SELECT RELEASE_ALL_LOCKS() AS n"}})[0]
	require.Equal(t, "4", left.Tables[0].Row(0).String("n"), "only the heartbeat and the three locks of a vote are left")
}

func TestRefusedReportCostsNoVote(t *testing.T) {
	t.Parallel()
	leader, _ := fleetOf(t, fakedb.New(t, fakedb.Options{}))
	leader.Observe(t.Context())
	leader.Do(t.Context(), []Action{{Server: "s1", Kind: TakeServerLock}})
	leader.SetReport(report.Exchange{Channel: "the fake server refuses these digits", Leads: true, Own: reportOf(1)})
	for range 5 {
		_, rows := leader.Observe(t.Context())
		require.Equal(t, locks.Self, rows[0].ServerLock.State)
	}
}
