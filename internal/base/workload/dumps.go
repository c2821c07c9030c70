package workload

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// Between two tables a dump runs no statement, and looks like any idle client with an open transaction. It is then
// known only by its program's name, or because it was seen earlier.

// dumpHeads begin the statements with which a dump reads a table, or prepares to. Those that applications also
// send, such as SHOW CREATE TABLE, do not belong here.
var dumpHeads = []string{
	"SELECT /*!40001 SQL_NO_CACHE */",
	"SELECT engine, table_type FROM INFORMATION_SCHEMA",
	"select column_name, extra, generation_expression, data_type from",
}

func isDump(statement string) bool {
	return slices.ContainsFunc(dumpHeads, func(head string) bool { return strings.HasPrefix(statement, head) })
}

// DumpCondition is true for a row of the process list with a dump's statement.
var DumpCondition = "(INFO LIKE '" + strings.Join(dumpHeads, "%' OR INFO LIKE '") + "%')"

const listConnections = "SELECT ID, USER, HOST, '' AS head FROM information_schema.PROCESSLIST WHERE ID IN "

// NamedDumps lists the connections of dump programs. It needs performance_schema=ON, and SELECT on that table.
const NamedDumps = listConnections + "(SELECT PROCESSLIST_ID FROM performance_schema.session_connect_attrs" +
	" WHERE ATTR_NAME='program_name' AND ATTR_VALUE IN ('mysqldump','mariadb-dump','mysqlpump','mydumper'))"

// dumpMemory is how long a connection counts as a dump after its last such statement. It may belong to a pool.
const dumpMemory = 5 * time.Minute

// MostDumps bounds the connections that one look at a server adds to its Sightings.
const MostDumps = 5

// Sightings are the connections of one server that were recently seen with a dump's statement.
type Sightings []sighting

type sighting struct {
	topology.Session
	at time.Duration
}

// With adds the result of a look, and drops the sightings that are too old.
func (s Sightings) With(found []topology.Session, now time.Duration) Sightings {
	s = slices.DeleteFunc(slices.Clone(s), func(old sighting) bool {
		return now-old.at > dumpMemory || slices.ContainsFunc(found, func(f topology.Session) bool { return f.ID == old.ID })
	})
	for _, f := range found {
		s = append(s, sighting{f, now})
	}
	return s
}

// Statement lists those of the connections that are still open; "" if there are no sightings.
func (s Sightings) Statement() string {
	if len(s) == 0 {
		return ""
	}
	ids := make([]string, len(s))
	for i := range s {
		ids[i] = strconv.FormatUint(s[i].ID, 10)
	}
	return listConnections + "(" + strings.Join(ids, ",") + ")"
}

// Open reads the answer to Statement. A server that has restarted gives the same IDs to other clients.
func (s Sightings) Open(tables []sqlrows.Table) []Client {
	return slices.DeleteFunc(Clients(tables), func(c Client) bool {
		return !slices.ContainsFunc(s, func(seen sighting) bool { return seen.ID == c.ID && seen.User == c.User && seen.Host == c.Host })
	})
}

// WithDumps adds connections that belong to a dump whatever they are running.
func WithDumps(running, dumps []Client) []Client {
	for _, c := range dumps {
		if !slices.ContainsFunc(running, func(r Client) bool { return r.ID == c.ID && r.Kind == Dump }) {
			c.Kind = Dump
			running = append(running, c)
		}
	}
	return running
}
