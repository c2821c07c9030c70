package members

import (
	"cmp"
	"slices"
	"time"
)

// termSpan is the number of versions in a term.
const termSpan = 1_000_000

// Term is zero until lockstepctl recover has stored a list. Every list of a later term outranks all lists that the
// majorities of an earlier one have chosen or may still choose.
func (l List) Term() uint64 { return l.Version / termSpan }

// Recovered returns the first list of a new term, which no majority of l has chosen. Its members are the primary and
// the survivors. The term is the time, so that it also outranks the terms that a restored server has forgotten.
func (l List) Recovered(primary string, survivors []string, now time.Time) List {
	next := List{Version: max(l.Term()+1, uint64(max(now.Unix(), 0))) * termSpan, Lost: slices.Clone(l.Lost)}
	for _, m := range l.Servers {
		switch {
		case m.Name == primary:
			m.Votes, m.State = 1, ""
			next.Servers = append(next.Servers, m)
		case slices.Contains(survivors, m.Name):
			next.Servers = append(next.Servers, m)
		default:
			next.Lost = append(next.Lost, m)
		}
	}
	byName := func(a, b Member) int { return cmp.Compare(a.Name, b.Name) }
	slices.SortFunc(next.Servers, byName)
	slices.SortFunc(next.Lost, byName)
	return next
}

// LostAs returns the lost server that has the name or an address of a member.
func (l List) LostAs(m Member) (Member, bool) {
	if i := slices.IndexFunc(l.Lost, m.replaces); i >= 0 {
		return l.Lost[i], true
	}
	return Member{}, false
}

func (m Member) replaces(lost Member) bool {
	return m.Name == lost.Name || overlap(m.addresses(), lost.addresses())
}
