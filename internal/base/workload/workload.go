// Package workload finds out what the clients of a primary are doing that a switchover would end, or would have to wait for.
// It has the queries and reads their answers, and does no I/O.
package workload

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// Long is how long a write has run before it is expected to outlast the wait of SET GLOBAL read_only.
const Long = time.Second

// Kind is what a connection is doing.
type Kind uint8

// Kinds of work.
const (
	Other        Kind = iota
	Write             // changes rows
	SchemaChange      // changes a table's definition
	OnlineCopy        // copies a table for pt-online-schema-change or gh-ost
	Dump              // belongs to mariadb-dump or mysqldump
	Unconfirmed       // waits for a semi-sync acknowledgement
)

// writes are the kinds that hold up SET GLOBAL read_only.
var writes = []Kind{Write, SchemaChange, OnlineCopy}

// Client is a connection. The text of its statement is not kept, because it can hold secrets.
type Client struct {
	ID         uint64
	User, Host string
	Kind       Kind
	Running    time.Duration
}

func (c Client) String() string { return fmt.Sprintf("%s@%s, connection %d", c.User, c.Host, c.ID) }

// Workload is what was found on the primary just before a switchover is planned.
type Workload struct {
	// Running are the connections with a statement, and the dumps that are between two statements.
	Running []Client
	// Connected is true if the server has a client, whether or not it runs a statement.
	Connected bool
	// Backup is true if a session is between BACKUP STAGE START and END, or may be.
	Backup bool
	// BackupUncertain is true if DDL was running, which looks the same and can hide a backup.
	BackupUncertain bool
	// Copies are the tables that an online schema change is filling.
	Copies []string
	// Ended are the connections that the switchover would kill, and Privileged those that bypass read_only.
	// They are asked for only in a dry run, which leaves out short transactions, or if a dump is running before an automatic switchover.
	Ended, Privileged []Client
	// UnknownAcknowledgers counts the semi-sync clients that are not configured servers. It is known for every plan.
	UnknownAcknowledgers int
	// Exposed is true if the primary may have the only copy of a confirmed commit, whatever its settings are now.
	Exposed bool
	// OutsideReaders has the result of that function for each server on which they would prevent a reset-replication.
	OutsideReaders map[string][]string
}

// CopiesStatement lists the tables of online schema changes, which run no statement between two chunks or while they
// are throttled. The statistics of a table that is being filled are recent; those of a leftover are not.
const CopiesStatement = "SELECT CONCAT(database_name,'.',table_name) AS name FROM mysql.innodb_table_stats" +
	" WHERE table_name REGEXP '^_.+_(new|gho)(#|$)' AND last_update>NOW()-INTERVAL 1 HOUR ORDER BY 1 LIMIT 5"

// RunningStatement lists the statements of clients.
func RunningStatement(f topology.Flavor) string {
	ms := "FLOOR(TIME_MS)"
	if f == topology.MySQL {
		ms = "GREATEST(TIME,0)*1000"
	}
	return "SELECT ID, USER, HOST, STATE, " + ms + " AS ms, LEFT(INFO,1024) AS head FROM information_schema.PROCESSLIST" +
		" WHERE INFO IS NOT NULL AND USER<>" + ownAccount + " AND NOT " + mysql.Replicates
}

// Clients reads lists of connections, and drops duplicates.
func Clients(tables []sqlrows.Table) (out []Client) {
	seen := map[uint64]bool{}
	for _, t := range tables {
		for i := range t.Rows {
			row := t.Row(i)
			id, ok, err := row.Uint("ID")
			if err != nil || !ok || seen[id] {
				continue
			}
			seen[id] = true
			ms, _, _ := row.Uint("ms")
			out = append(out, Client{id, row.String("USER"), row.String("HOST"), classify(row.String("STATE"), row.String("head")),
				time.Duration(ms) * time.Millisecond})
		}
	}
	return out
}

var preamble = regexp.MustCompile(`(?is)^(?:\s|/\*.*?\*/|(?:--\s|#)[^\n]*\n|SET\s+STATEMENT\s.*?\sFOR\s)*`)

// fromVerb removes the comments and SET STATEMENT before a statement. As part of a longer expression, preamble
// would extend into the statement's strings if that made the rest match.
func fromVerb(statement string) string { return statement[len(preamble.FindString(statement)):] }

var (
	unconfirmed  = regexp.MustCompile(`semi-sync`)
	committing   = regexp.MustCompile(`(?i)commit`)
	onlineCopy   = regexp.MustCompile("(?i)^\\s*(INSERT LOW_PRIORITY IGNORE INTO `[^`]+`\\.`_[^`]+_new`|\\w+\\s+/\\* gh-ost )")
	temporary    = regexp.MustCompile(`(?i)^CREATE\s+(OR\s+REPLACE\s+)?TEMPORARY\b`)
	schemaChange = regexp.MustCompile(`(?i)^(ALTER|OPTIMIZE|CREATE\s+(\w+\s+)?INDEX)\b`)
	write        = regexp.MustCompile(`(?i)^(INSERT|UPDATE|DELETE|REPLACE|LOAD|CREATE|DROP|TRUNCATE|RENAME|REPAIR)\b`)
)

func classify(state, statement string) Kind {
	bare := fromVerb(statement)
	switch {
	case unconfirmed.MatchString(state):
		return Unconfirmed
	case onlineCopy.MatchString(statement):
		return OnlineCopy
	case isDump(statement):
		return Dump
	case committing.MatchString(state), temporary.MatchString(bare): // nobody should be advised to kill a commit
		return Other
	case schemaChange.MatchString(bare):
		return SchemaChange
	case write.MatchString(bare):
		return Write
	}
	return Other
}

// Longest returns the client that has been at one of some kinds of work for the longest.
func Longest(clients []Client, kinds ...Kind) (longest Client, found bool) {
	for _, c := range clients {
		if slices.Contains(kinds, c.Kind) && (!found || c.Running > longest.Running) {
			longest, found = c, true
		}
	}
	return longest, found
}

// LongWrite returns the long write that holds up SET GLOBAL read_only. There is none if a commit has waited longer
// for its acknowledgement: writes then queue behind that.
func LongWrite(clients []Client) (Client, bool) {
	c, found := Longest(clients, writes...)
	commit, _ := Longest(clients, Unconfirmed)
	return c, found && c.Running >= max(Long, commit.Running)
}
