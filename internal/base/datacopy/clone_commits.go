package datacopy

import (
	"context"
	"fmt"
	"strings"
	"time"
)

const (
	commitCounters = "SHOW GLOBAL STATUS WHERE Variable_name REGEXP '^Rpl_semi_sync_(master|source)_(wait_sessions|yes_tx)$'"
	// hangLimit outlasts the default timeout, after which semi-sync falls back.
	hangLimit = 12 * time.Second
)

// checkCommits refuses a donor on which no waiting commit is acknowledged, because a clone would wait for those commits.
func checkCommits(ctx context.Context, donor string, ask Query) error {
	first := ""
	for end := time.Now().Add(hangLimit); time.Now().Before(end); {
		waiting, acknowledged, err := readCommits(ctx, ask)
		if err != nil {
			return fmt.Errorf("cannot check whether commits hang on %s: %w; repeat the command", donor, err)
		}
		if !waiting || first != "" && acknowledged != first {
			return nil
		}
		first = acknowledged
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(clonePause):
		}
	}
	return fmt.Errorf("commits on %s wait for an acknowledgement, so a clone of it would not finish: start or repair a semi-sync replica, "+
		"or restore the server from a backup instead (docs/runbooks/no-failover.md#all-commits-hang)", donor)
}

func readCommits(ctx context.Context, ask Query) (waiting bool, acknowledged string, err error) {
	tables, err := ask(ctx, commitCounters)
	for _, t := range tables {
		for i := range t.Rows {
			if value := t.Row(i).String("Value"); strings.HasSuffix(t.Row(i).String("Variable_name"), "_wait_sessions") {
				waiting = value != "0"
			} else {
				acknowledged = value
			}
		}
	}
	return waiting, acknowledged, err
}
