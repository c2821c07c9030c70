package serverlist

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// Strangers describes the lasting connections to a server that have a monitor's account and do not announce that they
// follow the list. A MaxScale and the first release of Lockstep show in no other way while they hold no lock.
// Ask a replica if there is one: a write port has a connection of its own to the primary.
func (c *Client) Strangers(ctx context.Context, server string) (found []string, err error) {
	users := []string{sqlquote.OneLine(c.server(server).User)}
	for _, u := range c.file.TrustedLockUsers {
		users = append(users, sqlquote.OneLine(u))
	}
	query := "SELECT CONCAT(USER,'@',HOST,' (connection ',ID,')') AS who FROM information_schema.PROCESSLIST WHERE USER IN (" +
		strings.Join(users, ",") + ") AND ID<>CONNECTION_ID() AND COMMAND NOT LIKE 'Binlog Dump%' AND NOT (IS_USED_LOCK(" +
		presence.FollowsLock(c.table.Marker, "ID") + ")<=>ID)"
	const pause = 200 * time.Millisecond
	// A side connection of a monitor holds that lock too, or ends within two timeouts.
	for first, end := true, time.Now().Add(2*c.file.Timeout); ; first = false {
		var now []string
		err = c.on(ctx, server, func(ctx context.Context, conn *inspect.Conn) (err error) {
			now, err = conn.Column(ctx, query)
			return err
		})
		found = slices.DeleteFunc(now, func(who string) bool { return !first && !slices.Contains(found, who) })
		if err != nil || len(found) == 0 || time.Now().After(end) {
			return found, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pause):
		}
	}
}
