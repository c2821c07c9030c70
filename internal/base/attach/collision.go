package attach

import (
	"fmt"
	"regexp"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Collision is the stop of a MariaDB applier, under gtid_strict_mode, at a transaction whose sequence number the replica has used.
type Collision struct {
	Refused gtid.GTID
	// Executed is the statement that had taken effect when it could not be logged: DDL, or the COMMIT after rows of a
	// non-transactional table. The applier would repeat it. It is "" if the transaction had not begun, or was rolled back.
	Executed string
}

const outOfOrder = `An attempt was made to binlog GTID (\d+-\d+-\d+) which would create an out-of-order sequence number ` +
	`with existing GTID \d+-\d+-\d+, and gtid strict mode is enabled`

var (
	refusedWhole    = regexp.MustCompile(`^` + outOfOrder + `()$`)
	refusedExecuted = regexp.MustCompile(`(?s)^Error '` + outOfOrder + `' on query\. Default database: '[^']*'\. Query: '(.+)$`)
)

// CollisionOf reads the applier's error, because nothing else shows how far the transaction got. It is false for any other wording.
func CollisionOf(link *topology.Replication) (Collision, bool) {
	if link.SQL != "No" || link.SQLErrno != sqlcode.GTIDOutOfOrder {
		return Collision{}, false
	}
	for _, form := range []*regexp.Regexp{refusedWhole, refusedExecuted} {
		if match := form.FindStringSubmatch(link.SQLError); match != nil {
			id, err := gtid.ParseGTID(match[1])
			return Collision{Refused: id, Executed: match[2]}, err == nil
		}
	}
	return Collision{}, false
}

// Filler is a statement without effect. Through EXECUTE IMMEDIATE it is logged as DDL, which a parallel applier runs alone.
const Filler = "FLUSH /* Lockstep: for a harmless errant transaction */ QUERY CACHE"

// PassCollision returns the statements that turn gtid_strict_mode off and start the applier. They fail at once if the server has
// logged anything since its probe, or if its IO thread has stopped, since the start would then discard the relay log.
//
// A Filler follows the server's own statements. A parallel applier that reads this log later then stops before the repeated
// number. After a plain FLUSH, it would skip that transaction and commit the next ones.
func PassCollision(s *topology.Server, link *topology.Replication, last gtid.GTID) []string {
	unchanged := fmt.Sprintf("FIND_IN_SET('%s',@@global.gtid_binlog_pos) AND NOT @@global.rpl_semi_sync_master_enabled AND "+
		"EXISTS(SELECT 1 FROM information_schema.PROCESSLIST WHERE COMMAND='Slave_IO')", last)
	statements := []string{failUnless(unchanged, "the replica has changed since it was checked"), "SET GLOBAL gtid_strict_mode=0"}
	if applied, _ := s.SlavePos.Get(last.Domain); applied != last {
		statements = append(statements, "SET STATEMENT lock_wait_timeout=0 FOR EXECUTE IMMEDIATE "+sqlquote.String(Filler))
	}
	return append(statements, dialect.Of(*s).StartApplying(link.Name))
}

// LogFillers returns the statements with which a MariaDB primary logs a Filler under each of some server IDs.
// They log nothing without the privilege BINLOG REPLAY, and stop when the server becomes read-only.
func LogFillers(serverIDs []uint64) []string {
	var statements []string
	for _, id := range serverIDs {
		statements = append(statements, failUnless("CONCAT(@@global.read_only) IN ('0','OFF')", "the server is read-only"),
			fmt.Sprintf("SET STATEMENT lock_wait_timeout=0, server_id=%d FOR EXECUTE IMMEDIATE %s", id, sqlquote.String(Filler)))
	}
	return statements
}

func failUnless(condition, message string) string {
	return "IF NOT (" + condition + ") THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT=" + sqlquote.String(message) + "; END IF"
}

// LastWritten returns the last transaction of a writer, in the writer's domain, that a server has logged; zero for none.
func LastWritten(writer, on *topology.Server) gtid.GTID {
	for id := range on.BinlogState.All() {
		if uint64(id.Domain) == writer.DomainID && uint64(id.Server) == writer.ServerID {
			return id
		}
	}
	return gtid.GTID{}
}
