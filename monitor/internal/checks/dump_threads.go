package checks

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
)

// commitWaitStatement counts the commits that wait for an acknowledgement, and the dump threads by what they do. Despite its
// name, the state "Sending binlog event" means that a thread reads the log. One that waits for the network has another state.
// Only the accounts with which servers replicate count, because other readers of the log do not end the wait.
func commitWaitStatement(replicationUser string, servers []topology.Server) string {
	accounts := []string{fmt.Sprintf("'%X'", replicationUser)}
	for i := range servers {
		for _, link := range servers[i].Replication {
			accounts = append(accounts, fmt.Sprintf("'%X'", link.User))
		}
	}
	dumps := "COMMAND LIKE 'Binlog Dump%' AND HEX(USER) IN (" + strings.Join(accounts, ",") + ")"
	return "SELECT SUM(STATE LIKE 'Waiting for semi-sync ACK%') AS waiting, MAX(IF(" + dumps + ",ID,0)) AS newest_dump, " +
		"SUM(" + dumps + " AND STATE LIKE 'Sending binlog event%') AS searching, " +
		"SUM(" + dumps + " AND STATE IN ('Writing to net','Sending to client')) AS sending FROM information_schema.PROCESSLIST"
}

// searchLimit is how long a search of the binary log excuses waiting commits. A read from hung storage looks the same,
// and so does another reader with the replicas' account.
const searchLimit = time.Minute

// searchGrace times the searches during one wait. Its owner resets it when the commits make progress.
type searchGrace struct{ since time.Duration }

// excuses takes in a search that was under way at began, and reports whether it still explains the wait.
func (g *searchGrace) excuses(began, now time.Duration) bool {
	g.since = cmp.Or(g.since, began)
	return now-g.since < searchLimit
}

// commitWait is what the commits of a primary wait for, according to its process list.
type commitWait uint8

const (
	// waitUnknown means that no commit waits for an acknowledgement, or that the server did not answer.
	waitUnknown commitWait = iota
	// waitsForSearch means that the primary is reading its binary log to find the GTID of a replica that has connected.
	// MariaDB sends nothing meanwhile, not even heartbeats.
	waitsForSearch
	// waitsForTransfer means that it is sending a large event.
	waitsForTransfer
	// waitsForReplicas means that it has sent everything.
	waitsForReplicas
)

func readCommitWait(ctx context.Context, side executor.SideReader, server, statement string) commitWait {
	wait, _ := readDumpThreads(ctx, side, server, statement)
	return wait
}

// readDumpThreads also returns the connection ID of the newest dump thread; zero if unknown.
func readDumpThreads(ctx context.Context, side executor.SideReader, server, statement string) (wait commitWait, newest uint64) {
	tables, err := side.Look(ctx, server, statement)
	if err != nil || len(tables) != 1 || len(tables[0].Rows) == 0 {
		return waitUnknown, 0
	}
	row := tables[0].Row(0)
	newest, _, _ = row.Uint("newest_dump")
	return commitWaitOf(row), newest
}

func commitWaitOf(row sqlrows.Row) commitWait {
	switch {
	case row.String("waiting") == "0":
		return waitUnknown
	case row.String("searching") != "0":
		return waitsForSearch
	case row.String("sending") != "0":
		return waitsForTransfer
	}
	return waitsForReplicas
}
