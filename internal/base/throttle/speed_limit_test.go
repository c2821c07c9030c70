package throttle

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/topology"
)

func speedLimitOf(shown uint64, saved map[string]uint64) SpeedLimit {
	return SpeedLimitOf(&topology.Server{Settings: topology.Settings{Name: "s"}, ReadSpeedLimit: shown}, saved)
}

func TestWhichSpeedLimitIsTheOperators(t *testing.T) {
	require.EqualValues(t, 507, speedLimitOf(507, nil).Own, "no monitor has limited this server")
	require.EqualValues(t, 9000, speedLimitOf(507, map[string]uint64{"s": 9000}).Own)
	require.EqualValues(t, 500, speedLimitOf(500, map[string]uint64{"s": 9000}).Own, "it was set later")
	require.False(t, speedLimitOf(507, map[string]uint64{"s": 507}).Changed(), "its own value has the mark")
}

func TestValueOfASpeedLimit(t *testing.T) {
	for _, c := range []struct {
		own   uint64
		bytes float64
		want  uint64
	}{{0, 0, 0}, {0, 1, 47}, {0, 512 << 10, 517}, {0, 1e30, 1<<30 + 3}, {900, 0, 900}, {900, 512 << 10, 517}, {300, 512 << 10, 300}} {
		require.Equal(t, c.want, SpeedLimit{Own: c.own}.For(c.bytes), "%+v", c)
	}
}

func TestSpeedLimitStatementsOnAServer(t *testing.T) {
	db := testdb.New(t, testdb.Options{})
	if db.MySQL() {
		t.Skip("only MariaDB has " + speedVariable)
	}
	probe := func() SpeedLimit {
		shown, err := strconv.ParseUint(db.MustQuery(t, "SELECT @@global."+speedVariable), 10, 64)
		require.NoError(t, err)
		return speedLimitOf(shown, map[string]uint64{"s": 0})
	}
	db.MustExec(t, probe().Set(517))
	limited := probe()
	require.Equal(t, SpeedLimit{Shown: 517}, limited)

	db.MustExec(t, limited.Restore(), limited.Set(417))
	require.Zero(t, probe().Shown, "a late statement does nothing")

	db.MustExec(t, probe().Set(517), "SET GLOBAL "+speedVariable+"=500", limited.Set(417), limited.Restore())
	require.EqualValues(t, 500, probe().Shown, "a value that was set after the probe stays")
}
