package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/monitor"
)

// trustAdvice says who can change what the monitors store on the servers.
func trustAdvice(ctx context.Context, c config.Cluster, cfg monitor.Config, timeout time.Duration) (notes []string) {
	schema := c.Operations.Schema()
	if schema == "" {
		return nil
	}
	if c.Key == "" {
		notes = append(notes, "the cluster has no cluster_key, so an account that can write to the schema "+schema+
			" can make the monitors log in at any address: run lockstepctl secure (docs/setup/security.md)")
	}
	found, errs := make([][]accounts.Writer, len(cfg.Servers)), make([]error, len(cfg.Servers))
	askEach(ctx, cfg, timeout, func(ctx context.Context, i int, conn *inspect.Conn) {
		rows, err := conn.Query(ctx, accounts.WritersQuery(schema))
		found[i], errs[i] = accounts.ParseWriters(rows, cfg.Servers[i].User), err
	})
	if slices.ContainsFunc(errs, inspect.Forbidden) {
		notes = append(notes, "the monitor's account cannot see which accounts can write to the schema "+schema+
			"; that needs SELECT on mysql.user, mysql.db and mysql.tables_priv")
	}
	return append(notes, describeWriters(schema, slices.Concat(found...))...)
}

func describeWriters(schema string, writers []accounts.Writer) (notes []string) {
	names := func(administrators bool) string {
		var out []string
		for _, w := range writers {
			if w.Administrator == administrators {
				out = append(out, w.Account)
			}
		}
		slices.Sort(out)
		return strings.Join(slices.Compact(out), ", ")
	}
	if list := names(false); list != "" {
		notes = append(notes, fmt.Sprintf("these accounts or roles can write to the schema %s, and so can pause failover or stop writes: %s; "+
			"grant applications only their own databases (docs/setup/security.md)", schema, list))
	}
	if list := names(true); list != "" {
		notes = append(notes, fmt.Sprintf("administrators that can write to the schema %s: %s", schema, list))
	}
	return notes
}

// bypassAdvice names the accounts that can write to a read-only server, except the monitor's and those of an installation.
func bypassAdvice(ctx context.Context, cfg monitor.Config, timeout time.Duration) []string {
	found := make([][]string, len(cfg.Servers))
	askEach(ctx, cfg, timeout, func(ctx context.Context, i int, conn *inspect.Conn) {
		if rows, err := conn.Query(ctx, accounts.BypassQuery); err == nil {
			found[i] = accounts.ParseBypass(rows, cfg.Servers[i].User, "root", "mysql")
		}
	})
	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(found...))))
	if len(names) == 0 {
		return nil
	}
	return []string{"these accounts can write despite read_only, because they have READ_ONLY ADMIN or SUPER, which GRANT ALL ON *.* includes: " +
		strings.Join(names, ", ") + "; what they write to a replica or a former primary is lost, " +
		"so revoke both privileges from applications (docs/setup/security.md)"}
}
