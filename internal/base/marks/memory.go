package marks

import (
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

// Memory keeps the announcements, which vanish with their monitor. The zero value is ready for use.
type Memory struct{ announced map[string]announcement }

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
	anyTable := slices.ContainsFunc(servers, func(s Server) bool { return s.Sight.table == found })
	for i, s := range servers {
		a, announced := m.announced[s.Name]
		set, damaged := table.marksOf(i, s.Name)
		v := Verdict{Problems: a.problems | set}
		if damaged && !s.Sight.status.Known { // a monitor knows better: the primary may have the same rows
			v.Problems |= replica.Drained
		}
		// A monitor that cannot operate begins no rebuild, and writes no table.
		allAnnounced := announced && (!a.operates || c.Schema == NoTable)
		switch {
		case s.Sight.table == denied:
			v.Unseen, v.Advice = true, grantAdvice(c.Schema, s.Sight.account)
		case s.Sight.table == unread || now-s.Sight.at > 2*c.Interval:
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

func tableAdvice(schema string) string {
	const remedy = "ask the daemons instead, with lockstepURL or routing.FromURL"
	if schema == NoTable {
		return "there is no state table, and no monitor announces the marks; " + remedy
	}
	return "no server has the table " + statetable.Table{Schema: schema}.String() + "; if the daemons have another state_schema, " + remedy
}
