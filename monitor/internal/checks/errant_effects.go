package checks

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// This file says what errant transactions did. Nothing of a statement is kept but the name that directly follows its verb.

const (
	maxListed = 3
	// identifier turns case folding off, because folding its range would delay the start of every program.
	identifier = "(`(?:[^`]|``)+`|(?-i:[\\w$\\x{80}-\\x{10FFFF}])+)"
	// statementStart takes the default database, and skips plain comments and settings.
	statementStart = "(?is)^(?:use " + identifier + `; )?(?:\s|/\*[^!M](?:[^*]|\*+[^*/])*\*+/)*` +
		`(?:SET\s+STATEMENT\s[\w\s=,.]+?\sFOR\s+)?`
	targetName = `\s+` + identifier + `(?:\.` + identifier + `)?`
)

var (
	// rowStatement matches the statements that change rows. DROP TABLE IF EXISTS is logged even if there was no table.
	rowStatement = regexp.MustCompile(statementStart + `(?:(?:INSERT|REPLACE|UPDATE|DELETE|TRUNCATE)` +
		`(?:\s+(?:LOW_PRIORITY|HIGH_PRIORITY|DELAYED|QUICK|IGNORE|INTO|FROM|TABLE)\b)*|DROP\s+TABLE)` + targetName)
	tableStatement = regexp.MustCompile(statementStart +
		`(?:(?:CREATE(?:\s+OR\s+REPLACE)?|ALTER|DROP|RENAME|REPAIR|ANALYZE|OPTIMIZE)\s+TABLES?(?:\s+IF(?:\s+NOT)?\s+EXISTS)?` +
		`|(?:CREATE(?:\s+UNIQUE)?|DROP)\s+INDEX\s+\w+\s+ON)` + targetName)
	temporaryTable = regexp.MustCompile(statementStart + `CREATE(?:\s+OR\s+REPLACE)?\s+TEMPORARY\s`)
	partitionRows  = regexp.MustCompile(statementStart + `ALTER(?:\s+ONLINE|\s+IGNORE)*\s+TABLE` + targetName +
		`\s*\b(?:(?:WAIT\s+\d+|NOWAIT)\s+)?(?:TRUNCATE|DROP)\s+PARTITION\b(?:\s+(?P<optional>IF)\s)?`)
	dropIfExists = regexp.MustCompile(statementStart + `DROP\s+(?:TABLE|DATABASE|SCHEMA)\s+IF\s`)
	dropDatabase = regexp.MustCompile(statementStart + `DROP\s+(?:DATABASE|SCHEMA)(?:\s+IF\s+EXISTS)?\s+` + identifier)
	// loadStatement skips the name of the file, which can contain any text.
	loadStatement = regexp.MustCompile(statementStart + `LOAD\s[\w\s]+'(?:[^'\\]|\\.|'')*'[\w\s]*?\sINTO\s+TABLE` + targetName)
	// keyword is what these patterns take for the name if the real one is written in another way.
	keyword   = regexp.MustCompile(`(?i)^(?:INTO|FROM|TABLE|IGNORE|IF)$`)
	plainName = regexp.MustCompile(`^[\w$.]+\*?$`)
)

// effects is what some transactions did.
type effects struct {
	// changedBy is the first transaction that is known to have changed rows; "" for none.
	changedBy string
	// tables is true for each table whose rows were changed, and false for any other that a statement names.
	tables map[string]bool
	// other is set by anything that is not harmless.
	other bool
	// temporary is set once a temporary table was created, to which any later statement may refer.
	temporary bool
}

// note takes in an event of a transaction.
func (e *effects) note(id gtid.State, kind, info string) {
	table, rows := "", false
	switch kind {
	case "Table_map":
		_, table, _ = strings.Cut(strings.TrimSuffix(info, ")"), "(")
		rows, e.other = true, true
	case "Query", "Query_compressed":
		e.other = e.other || !changesNothing(info)
		e.temporary = e.temporary || temporaryTable.MatchString(info)
		table, rows = e.target(info)
	case "Execute_load_query": // LOAD DATA in statement format
		if match := loadStatement.FindStringSubmatch(info); match != nil {
			table = qualifiedName(match)
		}
		rows, e.other = !e.temporary, true
	case "Rotate", "Stop", "Format_desc", "Start_encryption", "Gtid_list", "Previous_gtids", "Binlog_checkpoint":
		// These lie between the transactions.
	default:
		e.other = true
	}
	if rows && e.changedBy == "" {
		e.changedBy = id.String()
	}
	if _, known := e.tables[table]; table != "" && (known || len(e.tables) < maxTables) {
		if e.tables == nil {
			e.tables = map[string]bool{}
		}
		e.tables[table] = e.tables[table] || rows
	}
}

// target returns the table that a statement names, and whether the statement is known to have changed rows.
func (e *effects) target(statement string) (table string, rows bool) {
	certain := !dropIfExists.MatchString(statement)
	if match := dropDatabase.FindStringSubmatch(statement); match != nil {
		return qualifiedName(match[1:]) + ".*", certain // without the default database
	}
	if match := rowStatement.FindStringSubmatch(statement); match != nil && certain {
		return qualifiedName(match), !e.temporary
	}
	if match := partitionRows.FindStringSubmatch(statement); match != nil {
		optional := partitionRows.SubexpIndex("optional")
		rows = match[optional] == ""
		return qualifiedName(match[:optional]), rows
	}
	if match := tableStatement.FindStringSubmatch(statement); match != nil {
		return qualifiedName(match), false
	}
	return "", false
}

// qualifiedName joins the groups of a match: the default database, and the one or two parts of a name.
func qualifiedName(match []string) string {
	parts := slices.DeleteFunc(match[1:], func(part string) bool { return part == "" })
	if keyword.MatchString(parts[len(parts)-1]) {
		return ""
	}
	parts = parts[max(len(parts)-2, 0):]
	for i, part := range parts {
		if part[0] == '`' {
			parts[i] = strings.ReplaceAll(part[1:len(part)-1], "``", "`")
		}
	}
	return strings.Join(parts, ".")
}

// listTables names a few of the tables whose rows were changed, or of the others, and counts the rest.
func (e *effects) listTables(changed bool) string {
	const maxName = 129 // characters in the names of a database and a table
	all := slices.DeleteFunc(slices.Sorted(maps.Keys(e.tables)), func(name string) bool { return e.tables[name] != changed })
	var names []string
	for _, name := range all[:min(len(all), maxListed)] {
		if name = fmt.Sprintf("%.*s", maxName, name); !plainName.MatchString(name) {
			name = strconv.Quote(name)
		}
		names = append(names, name)
	}
	switch rest := len(all) - len(names); {
	case rest > 0 && len(e.tables) == maxTables:
		names = append(names, fmt.Sprintf("at least %d more", rest))
	case rest > 0:
		names = append(names, fmt.Sprintf("%d more", rest))
	}
	return human.List(names, "and")
}

// describe returns the sentences about what was read; "" if no errant transaction was. complete is false if some were not read.
func (x *survey) describe(complete bool) string {
	switch {
	case x.first.File == "":
		return ""
	case complete:
		return "They " + x.summary()
	}
	return "Not all of them have been read. Those that were read " + x.summary()
}

// summary continues a sentence whose subject is the transactions that were read.
func (x *survey) summary() string {
	var clauses []string
	if when := describeTimes(x.first.time, x.last.time); when != "" {
		clauses = append(clauses, "were written "+when)
	}
	switch changed, named := x.listTables(true), x.listTables(false); {
	case changed != "" && named != "":
		clauses = append(clauses, "changed rows of "+changed, "have other statements on "+named)
	case changed != "":
		clauses = append(clauses, "changed rows of "+changed)
	case x.changedBy != "":
		clauses = append(clauses, "changed rows")
	case !x.other:
		clauses = append(clauses, "are only FLUSH, ANALYZE TABLE or OPTIMIZE TABLE")
	case named != "":
		clauses = append(clauses, "have statements on "+named)
	default:
		clauses = append(clauses, "have statements in which Lockstep recognizes no table")
	}
	return human.List(clauses, "and")
}

func describeTimes(first, last time.Time) string {
	format := func(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }
	switch {
	case first.IsZero():
		return ""
	case last.IsZero():
		return "from " + format(first)
	case first.Equal(last):
		return "at " + format(first)
	}
	return "from " + format(first) + " to " + format(last)
}
