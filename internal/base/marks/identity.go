package marks

import "time"

// claim is the monitors' name in a server's stamp; "" if the server has none.
type claim struct {
	member string
	// since is when the claim was first seen. changed is set if the server was seen with another claim before.
	since   time.Duration
	changed bool
}

// identity is the monitors' name for a server. If it is not certain, another server may be the one with that name.
type identity struct {
	member  string
	certain bool
}

// identify takes the name in each server's stamp, and returns who the servers are.
func (m *Memory) identify(servers []Server, stamps []string, now time.Duration) []identity {
	before, claims := m.claims, make([]claim, len(servers))
	m.claims = map[string]claim{}
	for i, s := range servers {
		if s.Sight.table != found && s.Sight.table != missing {
			continue
		}
		c, known := before[s.Name]
		if !known || c.member != stamps[i] {
			c = claim{member: stamps[i], since: now, changed: known}
		}
		claims[i], m.claims[s.Name] = c, c
	}
	out := make([]identity, len(servers))
	for i, c := range claims {
		out[i] = identity{member: c.member, certain: c.member != ""}
		for k, other := range claims {
			// To be seen first proves nothing: the reader may have started in the middle of a rebuild.
			if copied := other.changed && other.since > c.since; k != i && other.member == c.member && !copied {
				out[i].certain = false
			}
		}
	}
	return out
}
