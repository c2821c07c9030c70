package serversql

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOverridesSkipSlowLog(t *testing.T) {
	for control, overrides := range map[string]bool{
		"": false, "none": false, "log_slow_filter,log_slow_verbosity": false,
		"all": true, "log_slow_rate_limit,long_query_time": true, "min_examined_row_limit": true,
	} {
		variables := map[string]string{"slow_query_log": "ON", "slow_query_log_use_global_control": control}
		require.Equal(t, overrides, OverridesSkipSlowLog(variables), control)
		variables["slow_query_log"] = "OFF"
		require.False(t, OverridesSkipSlowLog(variables), control)
	}
}
