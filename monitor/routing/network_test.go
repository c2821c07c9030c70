package routing

import (
	"database/sql/driver"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

// TestUnknownNetworkIsNotQuoted: without the @ after the password "Q@Q", its end is taken for the network.
func TestUnknownNetworkIsNotQuoted(t *testing.T) {
	t.Parallel()
	b := newBed(t, 1, func(o *Options) { o.DSN, o.HoldWrites = "app:Q@Qtcp(any)/shop", time.Hour })
	b.connect = func(_ string, cfg *mysql.Config) (driver.Connector, error) { return mysql.NewConnector(cfg) }
	err := b.Primary().PingContext(t.Context())
	require.ErrorIs(t, err, errNetwork)
	require.NotContains(t, err.Error(), "Q")
}
