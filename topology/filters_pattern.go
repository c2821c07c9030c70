package topology

import (
	"slices"
	"unicode"
)

// tablePattern is the db.table of a filter. Whether case matters depends on the server, so each question takes the cautious view.
type tablePattern []rune

type tablePatterns []tablePattern

// The wildcards % and _.
const (
	anyText rune = -1 - iota
	anyCharacter
)

func parseTablePattern(text string, wild bool) (p tablePattern) {
	escaped := false
	for _, c := range text {
		switch {
		case !wild || escaped:
			escaped = false
		case c == '\\':
			escaped = true
			continue
		case c == '%':
			c = anyText
		case c == '_':
			c = anyCharacter
		}
		p = append(p, c)
	}
	return p
}

// include reports whether one of the patterns certainly matches all that q matches. That is quick for an equal one, if they are sorted.
func (all tablePatterns) include(q tablePattern) bool {
	_, found := slices.BinarySearchFunc(all, q, slices.Compare)
	return found || slices.ContainsFunc(all, func(p tablePattern) bool {
		return p.matches(q, func(a, b rune) bool { return a == b || a == anyCharacter && b != anyText })
	})
}

// mayOverlap is false only if no table matches both patterns.
func (p tablePattern) mayOverlap(q tablePattern) bool {
	switch {
	case !slices.Contains(q, anyText):
		return p.matches(q, mayBeEqual)
	case !slices.Contains(p, anyText):
		return q.matches(p, mayBeEqual)
	}
	// The middle of a name can satisfy both, so only the ends can conflict.
	agree := func(i, j, step int) bool {
		for ; p[i] != anyText && q[j] != anyText; i, j = i+step, j+step {
			if !mayBeEqual(p[i], q[j]) {
				return false
			}
		}
		return true
	}
	return agree(0, 0, 1) && agree(len(p)-1, len(q)-1, -1)
}

// mayBeEqual allows for collations that ignore case and accents.
func mayBeEqual(a, b rune) bool {
	return a == anyCharacter || b == anyCharacter || max(a, b) > unicode.MaxASCII || unicode.ToLower(a) == unicode.ToLower(b)
}

// matches is LIKE, with q as the text.
func (p tablePattern) matches(q tablePattern, same func(a, b rune) bool) bool {
	i, afterWildcard, consumed := 0, -1, 0
	for j := 0; j < len(q); {
		switch {
		case i < len(p) && p[i] == anyText:
			i++
			afterWildcard, consumed = i, j
		case i < len(p) && same(p[i], q[j]):
			i, j = i+1, j+1
		case afterWildcard < 0:
			return false
		default:
			consumed++
			i, j = afterWildcard, consumed
		}
	}
	return every(p[i:], func(c rune) bool { return c == anyText })
}
