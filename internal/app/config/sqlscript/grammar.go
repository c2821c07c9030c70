package sqlscript

import "strings"

// boundary is the meaning of a line break that follows no delimiter.
type boundary uint8

const (
	separates boundary = iota // the next line is another statement
	continues                 // the next line belongs to the same statement
	unclear                   // both readings can be valid SQL
)

type wordSet map[string]bool

func words(list string) wordSet {
	set := wordSet{}
	for word := range strings.FieldsSeq(list) {
		set[word] = true
	}
	return set
}

var (
	// verbs start a statement. DESC, TABLE and VALUES are left out: as statements they change
	// nothing, and they often start a clause.
	verbs = words(`ALTER ANALYZE BACKUP BEGIN BINLOG CACHE CALL CHANGE CHECK CHECKSUM CLONE COMMIT CREATE DEALLOCATE DELETE
		DESCRIBE DO DROP EXECUTE EXPLAIN FLUSH GET GRANT HANDLER HELP IMPORT INSERT INSTALL KILL LOAD LOCK OPTIMIZE PREPARE PURGE
		RELEASE RENAME REPAIR REPLACE RESET RESTART REVOKE ROLLBACK SAVEPOINT SELECT SET SHOW SHUTDOWN SIGNAL START STOP TRUNCATE
		UNINSTALL UNLOCK UPDATE USE WITH XA`)
	// blocks start a compound statement that ends with END and the same word.
	blocks = words("CASE FOR IF LOOP REPEAT WHILE")
	// completeVerbs are statements by themselves.
	completeVerbs = words("BEGIN COMMIT RESTART ROLLBACK SHUTDOWN")
	// dangling words cannot end a statement. Two-word phrases are joined by a slash.
	dangling = words(`, = < > + - / | & AND AS BETWEEN BY DISTINCT ELSE EXCEPT FOR FROM IN INTERSECT INTO JOIN LIKE NOT OR SELECT SET
		THEN TO UNION WHEN WHERE WITH XOR DO DO/BEGIN )/BEGIN ROW/BEGIN DUPLICATE/KEY EACH/ROW KEY/UPDATE NOT/ATOMIC UNION/ALL`)
	// clauses cannot start a statement, although some start with a verb.
	clauses = words(`AND FROM JOIN LIMIT OR ORDER WHERE ALTER/COLUMN CHANGE/COLUMN CHECK/( DROP/COLUMN DROP/FOREIGN DROP/PARTITION
		DROP/PRIMARY INSERT/( LOCK/IN RENAME/COLUMN RENAME/TO REPLACE/( TRUNCATE/( TRUNCATE/PARTITION USE/INDEX USE/KEY WITH/ADMIN
		WITH/CHECK WITH/CONSISTENT WITH/GRANT WITH/READ WITH/ROLLUP`)
	rowSources   = words("SELECT SET TABLE VALUE VALUES")
	routines     = words("FUNCTION PROCEDURE TRIGGER")
	queries      = words("DELETE SELECT UPDATE")
	tableChanges = words("ALTER ANALYZE CHANGE CHECK DROP IMPORT LOCK OPTIMIZE RENAME REPAIR")
)

// startsWith reports whether the first token, or the first two, are in the set.
func (l line) startsWith(set wordSet) bool {
	return set[l.tokens[0]] || len(l.tokens) > 1 && set[l.tokens[0]+"/"+l.tokens[1]]
}

func (l line) canStartStatement() bool {
	first, last := l.tokens[0], l.tokens[len(l.tokens)-1]
	if blocks[first] {
		return len(l.tokens) > 1 && last == first
	}
	return first == activeStatement || verbs[first] && !l.startsWith(clauses)
}

// statement is what has been read of the current statement.
type statement struct {
	verb, previous, last string
	depth                int // of parentheses
	seen                 wordSet
}

func (s *statement) add(tokens []string) {
	for _, token := range tokens {
		if s.verb == "SET" && s.last == "FOR" && s.seen["STATEMENT"] || s.last == "DO" && verbs[token] {
			*s = statement{} // a nested statement starts
		}
		if s.verb == "" {
			s.verb, s.seen = token, wordSet{}
		}
		s.previous, s.last, s.seen[token] = s.last, token, true
		switch token {
		case "(":
			s.depth++
		case ")":
			s.depth--
		case ";":
			*s = statement{}
		}
	}
}

func (s *statement) hasAny(set wordSet) bool {
	for word := range set {
		if s.seen[word] {
			return true
		}
	}
	return false
}

// incomplete reports whether the statement cannot end here.
func (s *statement) incomplete() bool {
	switch {
	case s.depth > 0, dangling[s.last], dangling[s.previous+"/"+s.last]:
		return true
	case s.previous == "":
		return verbs[s.verb] && !completeVerbs[s.verb]
	case s.verb == "UPDATE":
		return !s.seen["SET"]
	case s.verb == "INSERT", s.verb == "REPLACE":
		return !s.hasAny(rowSources)
	case s.verb == "CREATE" && s.seen["EVENT"] && s.seen["SCHEDULE"]:
		return !s.seen["DO"]
	}
	return false
}

// mayContinueWith reports whether a verb can also be a clause of the statement.
func (s *statement) mayContinueWith(verb string) bool {
	switch {
	case verb == "WITH":
		return true
	case s.seen["WITH"] && s.last == ")":
		return queries[verb]
	case s.verb == "CREATE":
		return s.hasAny(routines) || s.seen["TABLE"] && (verb == "SELECT" || verb == "REPLACE")
	case s.verb == "ALTER":
		return s.seen["TABLE"] && tableChanges[verb] || s.seen["EVENT"] && verb == "DO"
	case s.verb == "LOAD":
		return verb == "SET" || verb == "REPLACE"
	}
	return false
}

func (s *statement) boundaryBefore(next line) boundary {
	switch {
	case next.custom, s.incomplete(), !next.canStartStatement():
		return continues
	case s.mayContinueWith(next.tokens[0]):
		return unclear
	}
	return separates
}
