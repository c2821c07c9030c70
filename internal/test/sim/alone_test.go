package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

func TestAloneIsSwappedOnlyIfUnchanged(t *testing.T) {
	t.Parallel()
	c := newCluster(1, Options{Servers: 2, Interval: time.Second, Timeout: time.Second, Lag: time.Millisecond}.afterPrepare(), false)
	s := c.servers[0]
	ses := s.connect("person", "app")
	for _, table := range []statetable.Table{{Schema: "lockstep", Cluster: "sim"}, {Schema: "lockstep", Cluster: "sim", ID: "1"}} {
		delete(s.state, statetable.AloneName)
		swap := func(server string, read, version uint64) (row []string) {
			s.run(ses, table.SwapAlone(statetable.Alone{Server: server}, read, version, "m1")+";"+table.SelectAlone(), func(a answer) {
				require.NoError(t, a.err)
				require.Len(t, a.tables[0].Rows, 1)
				for _, column := range []string{"value", "version", "age"} {
					row = append(row, a.tables[0].Row(0).String(column))
				}
			})
			return row
		}
		require.Equal(t, []string{`{"server":"s1"}`, "3", ""}, swap("s1", 0, 3))
		require.Equal(t, []string{`{"server":"s1"}`, "3", ""}, swap("s2", 0, 4))
		require.Equal(t, []string{`{}`, "4", ""}, swap("", 3, 4))
	}
	require.Nil(t, c.w.failed)
}
