package mariadb

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRelayLogOfANewChannel(t *testing.T) {
	for name, x := range map[string]struct {
		read, size, io, sql string
		empty               bool
	}{
		"not started":                     {"", "256", "No", "No", true},
		"not connected":                   {"", "256", "Connecting", "Yes", true},
		"the SQL thread waits for a lock": {"binlog.000002", "12840", "Yes", "Yes", false},
		"only the SQL thread runs":        {"binlog.000002", "12840", "No", "Yes", false},
		"only the IO thread runs":         {"binlog.000002", "12840", "Yes", "No", false},
		"its source has ended":            {"binlog.000002", "12840", "Connecting", "No", false},
		"both threads have stopped":       {"binlog.000002", "12840", "No", "No", false},
		"discarded meanwhile":             {"binlog.000002", "256", "Connecting", "Yes", true},
		"discarded, and then flushed":     {"", "862", "Connecting", "No", true},
	} {
		row := result(map[string]string{
			"Relay_Log_File": "relay-bin.000001", "Relay_Log_Pos": "4", "Relay_Master_Log_File": "",
			"Master_Log_File": x.read, "Relay_Log_Space": x.size, "Slave_IO_Running": x.io, "Slave_SQL_Running": x.sql,
		})
		require.Equal(t, x.empty, relayLogEmpty(row.Row(0)), name)
	}
}
