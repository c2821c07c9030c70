package repair

import (
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const (
	releaseCommitsName = "release_commits"
	// maxReleases is more than the commit groups that can wait at once. If commits still wait after that, replicas
	// acknowledge nothing at all, and the write probe must be able to find that out.
	maxReleases = 4
	// releasePause then leaves time for a failover.
	releasePause = time.Minute
	// manyReleases is the attempt from which on that pause doubles, because each futile one leaves a session on MySQL.
	manyReleases = 16
)

// waitingCommit finds a client that waits for an acknowledgement, and only then reads the position, which therefore
// includes its whole commit group. It opens the process list only if a commit waits: the list needs a temporary file, so
// a stall of the storage would cost the lock connection.
const waitingCommit = "SET @lockstep_waiters=(SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS" +
	" WHERE VARIABLE_NAME='RPL_SEMI_SYNC_MASTER_WAIT_SESSIONS');" +
	"EXECUTE IMMEDIATE CONCAT('SET @lockstep_waiting=',IF(@lockstep_waiters='0','NULL','(SELECT MIN(QUERY_ID)" +
	" FROM information_schema.PROCESSLIST WHERE USER<>''system user'' AND STATE LIKE ''Waiting for semi-sync ACK%'')'));" +
	"SELECT @lockstep_waiting AS query_id, @@global.gtid_binlog_pos AS position"

// releaseCommits ends the wait of commits whose acknowledgements were lost with a connection. A replica that reconnects
// does not repeat them. A later commit would get a new one, but all clients may be waiting, and on MariaDB two waiting
// groups keep later ones out of the binary log.
var releaseCommits = &Rule{
	Name: releaseCommitsName, Resolved: releasesStartAnew,
	Plan: func(in *Input) []Fix {
		p, primary := in.Current()
		switch {
		case p == nil || !commitsMayWait(in, p) || in.Operating || in.Previous == nil:
			return nil
		case !p.SemiSync.Blocks() || (!p.Up() && p.Evidence != topology.WriteFailed):
			return nil
		case !p.BinlogPos.Equal(in.Previous[primary].BinlogPos) || releasesPause(in, p):
			return nil
		case in.Primary.Unverified && !p.Durability.KeepsBinlogEnd():
			return nil // a replica may show a lost transaction whose GTID the waiting commit has reused
		case p.Flavor == topology.MySQL:
			return releaseByCommit(in, primary)
		}
		return releaseByKill(in, primary)
	},
}

// releasesPause reports whether the next attempt has to wait. A new connection is worth one at once.
func releasesPause(in *Input, p *topology.Server) bool {
	past := in.Attempts.of(releaseCommitsName, p.Name)
	if past.Count >= manyReleases {
		return in.Now < past.retryAt+releasePause<<min(past.Count-manyReleases, 10)
	}
	return past.Count >= maxReleases && in.Now < past.retryAt+releasePause && in.ReconnectedAt <= past.at
}

func commitsMayWait(in *Input, p *topology.Server) bool {
	return in.CommitsWaiting || !p.Committing.ForUUID(p.UUID).IsEmpty()
}

// releasesStartAnew reports whether the wait has ended. A busy primary always has a commit that waits, so it is enough that
// it commits well after the last attempt. On MariaDB, where an attempt leaves nothing behind, new connections count too.
func releasesStartAnew(in *Input, sv *topology.Server) bool {
	past := in.Attempts.of(releaseCommitsName, sv.Name)
	unaided := in.Now > past.retryAt+in.Timing.Settle
	commits := unaided && in.Previous != nil && !sv.BinlogPos.Equal(in.Previous[in.Index(sv.Name)].BinlogPos)
	return !commitsMayWait(in, sv) || commits || sv.Flavor == topology.MariaDB && in.ReconnectedAt > past.at
}

// releaseByKill is for MariaDB. KILL QUERY confirms the waiting group to its clients, so it is sent only if a semi-sync
// replica has received all that is logged.
//
// If the primary has restarted, and a crash can remove the end of its binary log, equal GTIDs are not enough: the replica
// must also have received a transaction since the restart.
func releaseByKill(in *Input, primary int) []Fix {
	p := &in.Servers[primary]
	if acknowledgerWith(in, primary, p.BinlogPos) == "" {
		return nil
	}
	return []Fix{{Call: in.call(p, waitingCommit), Retry: in.Timing.Interval / 2,
		Then: func(row sqlrows.Row) []Fix { return release(in, primary, row) }}}
}

// release follows the answer to waitingCommit. The query ID keeps the KILL from reaching a later commit.
func release(in *Input, primary int, row sqlrows.Row) []Fix {
	id, waits, _ := row.Uint("query_id")
	logged, err := gtid.ParsePosition(row.String("position"))
	if !waits || err != nil || logged.IsEmpty() {
		return nil
	}
	replica := acknowledgerWith(in, primary, logged)
	if replica == "" {
		return nil
	}
	return []Fix{{Call: in.call(&in.Servers[primary], fmt.Sprintf("KILL QUERY ID %d", id)),
		Log: Log{Event: "commits_released", Message: "commits waited for a lost acknowledgement, and a semi-sync replica has received them",
			Fields: func(e *zerolog.Event) { e.Str("replica", replica).Str("gtid", logged.String()) }}}}
}

// acknowledgerWith names a connected semi-sync replica that is exactly at a position of the primary; "" for none.
// Another replica does not do, because a failover may give up what only that has.
func acknowledgerWith(in *Input, primary int, position gtid.Position) string {
	for _, i := range topology.Acknowledgers(in.Servers, in.Graph, primary) {
		sv, link := &in.Servers[i], topology.LinkTo(in.Servers, in.Graph, primary, i)
		if !sv.SemiSync.ReplicaOn {
			continue // its status is read less often, and can date from the connection before its dismissal
		}
		lacks := func(id gtid.GTID) bool {
			got, _ := link.Received.Get(id.Domain)
			return got != id
		}
		// After a crash, the waiting commit can have the GTID of a lost transaction that the replica has.
		same := !sv.Suspect && (in.Servers[primary].Durability.KeepsBinlogEnd() || !slices.Contains(in.StalePositions, sv.Name))
		if sv.SameAs == "" && same && !slices.ContainsFunc(slices.Collect(position.All()), lacks) {
			return sv.Name
		}
	}
	return ""
}
