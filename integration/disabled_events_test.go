package integration

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// The names of the disabled events do not fit into the intent.
func TestManyDisabledEventsOfASwitchoverThatWasCutShort(t *testing.T) {
	t.Parallel()
	c := prepared(t, 3)
	const wanted, disabled = 600, 200
	var create []string
	for i := range wanted {
		create = append(create, fmt.Sprintf("CREATE EVENT app.e%03d ON SCHEDULE EVERY 1 DAY DO SELECT 1", i))
	}
	for i := range disabled { // first in the order in which events are enabled
		create = append(create, fmt.Sprintf("CREATE EVENT app.d%060d ON SCHEDULE EVERY 1 DAY DISABLE DO SELECT 1", i))
	}
	c.Primary().MustExec(t, create...)
	require.NoError(t, c.WaitSync(t.Context()))
	cfg, l := linked(t, c, "first")
	first := leader(t, cfg)
	second := start(t, configOf(c, named("second")))
	until(t, second, time.Minute, "follows", offers("s1"))
	enabled := func(t testing.TB, prefix string) string {
		return c.Servers[1].MustQuery(t,
			"SELECT COUNT(*) FROM information_schema.EVENTS WHERE STATUS='ENABLED' AND EVENT_NAME LIKE '"+prefix+"%'")
	}
	accepted(t, first, to("s2"))
	suite.Eventually(t, func(t testing.TB) bool { return enabled(t, "e") != "0" }, time.Minute, time.Millisecond)
	l.set(linkDrop)
	require.NotEqual(t, strconv.Itoa(wanted), enabled(t, "e"), "it was not cut short")
	suite.Eventually(t, func(t testing.TB) bool { return enabled(t, "e") == strconv.Itoa(wanted) }, time.Minute, 50*time.Millisecond)
	require.Equal(t, "0", enabled(t, "d"))
}
