package marks

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

// Server is a server as the reader knows it.
type Server struct {
	Name  string
	Sight Sight
}

// Verdict is what is known of a server's marks. With the zero value, no mark keeps readers away.
type Verdict struct {
	Problems replica.Problems
	// Unseen is true if the server may have further marks.
	Unseen bool
	// Advice names the cause and the remedy if that will last. It has no secret, and is the same for all servers with that cause.
	Advice string
}

// Memory keeps the announcements, which vanish with their monitor, and the stamps, which a copy of the data overwrites. The zero
// value is ready for use.
type Memory struct {
	announced map[string]announcement
	claims    map[string]claim
}

// lastingErrors is the number of errors in a row that get advice. A busy server can cause a single timeout.
const lastingErrors = 2

type announcement struct {
	problems replica.Problems
	operates bool
	// holder has been announcing since the look at an instant.
	holder uint64
	since  time.Duration
}

// Judge returns the verdict on each server.
func (m *Memory) Judge(c Config, servers []Server, now time.Duration) []Verdict {
	m.remember(servers)
	table, out := merge(servers), make([]Verdict, len(servers))
	ids := m.identify(servers, table.stamps, now)
	anyTable := slices.ContainsFunc(servers, func(s Server) bool { return s.Sight.table == found })
	for i, s := range servers {
		a, announced := m.announced[s.Name]
		set, damaged := table.marksOf(ids, i, s.Name)
		v := Verdict{Problems: a.problems | set}
		if damaged && !s.Sight.status.Known { // a monitor knows better: the primary may have the same rows
			v.Problems |= replica.Drained
		}
		// A monitor that cannot operate begins no rebuild, and writes no table.
		allAnnounced := announced && (!a.operates || c.Schema == NoTable)
		switch expired := c.expired(s.Sight, now); {
		case expired && s.Sight.failure.errors >= lastingErrors:
			v.Unseen, v.Advice = true, errorAdvice(c.Schema, s.Sight.failure.code)
		case s.Sight.table == denied:
			v.Unseen, v.Advice = true, grantAdvice(c.Schema, s.Sight.account)
		case expired:
			v.Unseen = true
		case !anyTable && !allAnnounced:
			v.Unseen, v.Advice = true, tableAdvice(c.Schema)
		}
		out[i] = v
	}
	return out
}

func (m *Memory) remember(servers []Server) {
	before := m.announced
	m.announced = map[string]announcement{}
	for _, server := range servers {
		a, known := before[server.Name]
		if s := server.Sight; s.status.Known {
			if a.holder != s.holder {
				a.holder, a.since = s.holder, s.at
			}
			if s.at > a.since { // a monitor that starts takes the lock before it announces its marks
				a.problems = 0
			}
			a.problems |= problemsOf(s.status.Maintenance, s.status.Drain)
			a.operates, known = s.operates, true
		}
		if known {
			m.announced[server.Name] = a
		}
	}
}

func problemsOf(maintenance, drain bool) (p replica.Problems) {
	if maintenance {
		p |= replica.Maintenance
	}
	if drain {
		p |= replica.Drained
	}
	return p
}

// grantAdvice names the schema, because a GRANT on the table fails on a server that lacks the table, and stops its replication.
func grantAdvice(schema, account string) string {
	table := statetable.Table{Schema: schema}
	grant := "GRANT SELECT ON " + table.QuotedSchema() + ".* TO " + account
	return "the account may not read " + table.String() + "; run on the primary: " + grant
}

// errorAdvice has only the number, because the server's message can quote a row.
func errorAdvice(schema string, code uint16) string {
	return fmt.Sprintf("reading %s on a replica keeps failing with error %d; end any session that locks the table there, "+
		"or select from the table with this account to see the cause", statetable.Table{Schema: schema}, code)
}

func tableAdvice(schema string) string {
	const remedy = "ask the daemons instead, with lockstepURL or routing.FromURL"
	if schema == NoTable {
		return "there is no state table, and no monitor announces the marks; " + remedy
	}
	return "no server has the table " + statetable.Table{Schema: schema}.String() + "; if the daemons have another state_schema, " + remedy
}
