package check

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/tables"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// nonTransactionalAdvice names the tables of one server that would keep a crashed primary out.
func nonTransactionalAdvice(
	ctx context.Context, p operation.Policy, login monitor.ServerConfig, flavor topology.Flavor, timeout time.Duration,
) []string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return inspect.FindNonTransactional(ctx, inspect.LoginOf(login)).Advice(flavor, p.AutoRebuild)
}

// restartAdvice names the objects of one server that would make a restarted server errant.
func restartAdvice(ctx context.Context, login monitor.ServerConfig, flavor topology.Flavor, timeout time.Duration) []string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return inspect.FindRestartWrites(ctx, inspect.LoginOf(login)).Advice(flavor)
}

// tableAdvice names the tables of one server that would defeat a flashback or a clone.
func tableAdvice(ctx context.Context, p operation.Policy, login monitor.ServerConfig, s inspect.Server, timeout time.Duration) []string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var found tables.Obstacles
	conn, err := inspect.Open(ctx, inspect.LoginOf(login))
	if err == nil {
		defer conn.Close()
		found, err = tables.Find(func(statement string) (*sqlrows.Table, error) { return conn.Query(ctx, statement) }, s.Flavor)
	}
	if err != nil {
		return []string{fmt.Sprintf("the tables of %s were not checked for what a flashback or clone cannot handle: %v; "+
			"if it has very many, raise --timeout", s.Name, err)}
	}
	return adviseTables(p, found)
}

func adviseTables(p operation.Policy, t tables.Obstacles) (notes []string) {
	clones := len(p.RebuildCommand) == 0
	then := "an operator has to repair the former primary"
	if p.AutoRebuild && (!clones || len(t.Unclonable) == 0) {
		then = "the former primary is rebuilt instead"
	}
	for _, limit := range []struct {
		what   string
		tables []string
	}{
		{"cannot undo changes to these tables", t.Irreversible},
		{"cannot undo deletes or key updates that cascade from these tables", t.Cascading},
		{"can undo only a limited number of changes to these large tables without a primary key", t.LargeWithoutKey},
	} {
		if p.AutoFlashback && len(limit.tables) > 0 {
			notes = append(notes,
				fmt.Sprintf("a flashback %s: %s; if it is refused after a failover, %s (docs/operate/healing.md#flashback)",
					limit.what, inspect.FirstNames(limit.tables), then))
		}
	}
	if clones && len(t.Unclonable) > 0 {
		notes = append(notes, "a rebuild with the clone plugin is refused, because it would leave these tables empty: "+
			inspect.FirstNames(t.Unclonable)+
			"; convert them to InnoDB, or set rebuild_command (docs/operate/rebuild.md#mysql-the-clone-plugin)")
	}
	return notes
}
