package check

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/monitor"
)

// connectionWarnings compares the connections that the daemons need with each server's max_connections.
func connectionWarnings(ctx context.Context, cfg monitor.Config, monitors []monitor.PeerView, timeout time.Duration) []string {
	daemons := max(len(monitors)-1, 1) // check lists itself, and may run before the first daemon
	warnings := make([]string, len(cfg.Servers))
	askEach(ctx, cfg, timeout, func(ctx context.Context, i int, conn *inspect.Conn) {
		use, err := readConnectionUse(ctx, conn)
		if err != nil {
			warnings[i] = fmt.Sprintf("max_connections of %s was not checked: %v", cfg.Servers[i].Name, err)
			return
		}
		warnings[i] = use.warning(cfg.Servers[i].Name, daemons)
	})
	return slices.DeleteFunc(warnings, func(w string) bool { return w == "" })
}

// connectionUse is a server's max_connections, and the connections of accounts other than the monitor's.
type connectionUse struct{ limit, others int }

func readConnectionUse(ctx context.Context, conn *inspect.Conn) (use connectionUse, err error) {
	t, err := conn.Query(ctx, "SELECT CONCAT(@@global.max_connections,' ',COUNT(*)) AS numbers FROM information_schema.PROCESSLIST"+
		" WHERE NOT "+mysql.Replicates+" AND USER<>'event_scheduler' AND CAST(USER AS BINARY)<>SUBSTRING_INDEX(USER(),'@',1)")
	if err == nil {
		_, err = fmt.Sscan(t.Row(0).String("numbers"), &use.limit, &use.others)
	}
	return use, err
}

// warning is "" if the daemons fit beside the other connections, and leave at least half of the limit to those.
func (u connectionUse) warning(server string, daemons int) string {
	budget := daemons*allowance.PerDaemon + allowance.Reserve
	needed := budget + max(u.others, budget)
	if needed <= u.limit {
		return ""
	}
	return fmt.Sprintf("max_connections is %d on %s; Lockstep needs up to %d connections (%d for each daemon, and %d more), "+
		"and other accounts have %d: raise it to at least %d",
		u.limit, server, budget, allowance.PerDaemon, allowance.Reserve, u.others, needed)
}
