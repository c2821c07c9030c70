// Package statement decides from the text of an SQL statement which server can run it. It reads
// tokens, not grammar, and sends whatever it cannot show to be a plain read to the primary.
package statement

import "strings"

// Target is where a statement runs. Of two targets that apply, the greater wins.
type Target uint8

// Targets. The zero value means that none is given.
const (
	// Replica is any server that satisfies the consistency level.
	Replica Target = iota + 1
	// LastUsed is the server that ran the previous statement.
	LastUsed
	// Primary is the primary only.
	Primary
)

// Info describes a statement.
type Info struct {
	// Needs is the target that the SQL itself requires.
	Needs Target
	// Hint is the target that a comment asks for, if any.
	Hint Target
	// Stateful is set if the statement may leave variables, locks, temporary tables or an open
	// transaction in the session.
	Stateful bool
	// Recalls is what the statement reads about earlier statements of its session.
	Recalls Memory
	// Unlocks is set for a single UNLOCK TABLES or RELEASE_LOCK.
	Unlocks bool
}

// Memory is a set of things that every session remembers.
type Memory uint8

// What a session remembers.
const (
	// InsertID is the last generated AUTO_INCREMENT value.
	InsertID Memory = 1 << iota
	// Diagnostics describe the previous statement.
	Diagnostics
	// Positions are the session's last GTID and its last values of sequences.
	Positions
)

// Classify describes a statement. It takes linear time and does not allocate.
func Classify(query string) Info {
	l := lexer{rest: query}
	verb := l.verb()
	reads := readVerbs.has(verb.text)
	info := Info{Needs: Replica}
	if !reads {
		info = Info{Needs: Primary, Stateful: !writeVerbs.has(verb.text)}
	}
	w := window{verb, l.next(), l.next()}
	info.Unlocks = verb.is("UNLOCK") || (reads || verb.is("DO")) && w.this.is("RELEASE_LOCK")
	for ; w.this.kind != end; w = (window{w.this, w.next, l.next()}) {
		// In a write, "t (a, b)" is a column list, so only reads are searched for stored functions.
		if w.leavesState() || (reads && w.callsUnknownFunction()) {
			info.Needs, info.Stateful = Primary, true
			info.Unlocks = info.Unlocks && !w.leavesState()
		}
		if info.Needs != Primary {
			info.Needs = max(info.Needs, w.needs(verb))
		}
		info.Recalls |= w.recalls(verb)
	}
	info.Hint = l.hint
	return info
}

// MayCommit reports whether the statement that i describes can commit something, in a session that has or has not an open
// transaction. Most statements that are no plain reads or writes commit such a transaction.
func (i Info) MayCommit(query string, inTransaction bool) bool {
	if !i.Stateful {
		return i.Needs == Primary && !inTransaction
	}
	l := lexer{rest: query}
	verb := l.verb()
	w := window{verb, l.next(), l.next()}
	never := verb.is("ROLLBACK") || verb.is("USE") || verb.is("SET") && w.this.is("TRANSACTION")
	for ; w.this.kind != end; w = (window{w.this, w.next, l.next()}) {
		if w.mayHideStatement() {
			return true
		}
	}
	if readVerbs.has(verb.text) || writeVerbs.has(verb.text) {
		return !inTransaction
	}
	return !never
}

// Verb returns the first keyword of a statement in upper case, or "" if there is none.
func Verb(query string) string {
	l := lexer{rest: query}
	return strings.ToUpper(l.verb().text)
}

// window is a token with its neighbors.
type window struct{ previous, this, next token }

func (w *window) mayHideStatement() bool {
	return w.this.is(";") && w.next.kind != end || w.this.kind == ambiguous
}

func (w *window) leavesState() bool {
	return w.mayHideStatement() || w.this.is("@") || w.this.is("GET_LOCK")
}

func (w *window) callsUnknownFunction() bool {
	if !w.next.is("(") || (w.this.kind != word && w.this.kind != quoted) {
		return false
	}
	if w.previous.is("AS") || w.previous.is("WITH") || w.previous.is("RECURSIVE") {
		return false // a type, or a table name with its column list
	}
	name := w.this.text
	known := pureFunctions.has(name) || keywords.has(name) || primaryNames.has(name) || diagnosticNames.has(name)
	return !known || w.previous.is(".")
}

// needs returns the target that one token of a read requires.
func (w *window) needs(verb token) Target {
	switch name := w.this.text; {
	case w.this.kind == symbol || w.this.kind == quoted:
		return Replica
	case w.this.kind == systemVariable || w.next.is("("):
		return targetOf(name, primaryNames, diagnosticNames)
	case verb.is("SHOW"):
		return targetOf(name, primaryShows, diagnosticShows)
	case writeKeywords.has(name), w.previous.is("FOR") && w.this.is("SHARE"), w.previous.is("VALUE") && w.this.is("FOR"):
		return Primary
	}
	return Replica
}

// recalls returns what one token reads from the session's memory.
func (w *window) recalls(verb token) Memory {
	switch name, value := w.this.text, w.this.kind == systemVariable || w.next.is("("); {
	case value && insertIDNames.has(name):
		return InsertID
	case value && diagnosticNames.has(name), verb.is("SHOW") && diagnosticShows.has(name):
		return Diagnostics
	case value && positionNames.has(name), w.this.is("CURRVAL"), w.this.is("PREVIOUS") && w.next.is("VALUE"):
		return Positions
	}
	return 0
}

func targetOf(name string, primary, lastUsed wordSet) Target {
	switch {
	case primary.has(name):
		return Primary
	case lastUsed.has(name):
		return LastUsed
	}
	return Replica
}

// parseHint reads the text of a comment. A misspelled target selects the primary, which is always safe.
func parseHint(comment string) Target {
	key, value, found := strings.Cut(comment, "=")
	switch value = strings.TrimSpace(value); {
	case !found || !hintKeys.has(strings.TrimSpace(key)):
		return 0
	case strings.EqualFold(value, "replica"), strings.EqualFold(value, "slave"):
		return Replica
	case strings.EqualFold(value, "last_used"):
		return LastUsed
	}
	return Primary
}
