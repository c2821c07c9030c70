package datacopy

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// Creating and dropping a table writes and flushes several files, which costs more than copying a small one. A temporary InnoDB table
// needs none of that, and has the same limits for columns, indexes and rows. It lacks other features, and ignores some options, so
// it stands in only for a plain table. It can only accept a table: after any failure, the trial with a real table decides.

// plainBody matches a definition with only columns, B-tree indexes and checks, and with no option that concerns its file.
var plainBody = regexp.MustCompile(`^ \(\n` +
	`(?:  ` + quotedName + ` .*\n)+` +
	`  PRIMARY KEY \(.*\n` +
	`(?:  (?:UNIQUE KEY|KEY|CONSTRAINT ` + quotedName + ` CHECK) .*\n)*` +
	`\) ENGINE=InnoDB(?: AUTO_INCREMENT=\d+)? DEFAULT CHARSET=\w+ COLLATE=\w+(?: ROW_FORMAT=(?:DYNAMIC|COMPACT))?` +
	`(?: COMMENT=` + quoted + `)?$`)

var (
	foreignKey    = regexp.MustCompile(`,\n  CONSTRAINT ` + quotedName + ` FOREIGN KEY .*[^,\n]`)
	autoIncrement = regexp.MustCompile(`(\n\) ENGINE=InnoDB) AUTO_INCREMENT=\d+`)
)

// temporaryBody lacks the foreign keys, which a temporary table cannot have. They do not affect the rows of a load.
func (t *table) temporaryBody() string { return foreignKey.ReplaceAllString(t.body, "") }

// family is the same for plain tables of which one must be tried as a real table. That shows that the target can create
// their files, and accepts their foreign keys.
func (t *table) family() string {
	if !foreignKey.MatchString(t.body) {
		return ""
	}
	return autoIncrement.ReplaceAllString(t.body, "$1")
}

// maxPlainChunk keeps large rows out of the temporary tablespace, which shrinks only when the server restarts.
const maxPlainChunk = 2 * chunkSize

// isPlain reports whether a temporary table shows all that the trial of a real one would, once its family has been tried.
func (t *table) isPlain() bool {
	special := func(c column) bool {
		usesSequence := strings.Contains(c.initial, "val(")
		return c.expression != "" || usesSequence || !c.printsExactly()
	}
	unusual := func(c chunk) bool { return c.odd || c.size > maxPlainChunk }
	return len(t.triggers) == 0 && !slices.ContainsFunc(t.columns, special) && !slices.ContainsFunc(t.chunks, unusual) &&
		!strings.Contains(t.body, " USING HASH") && plainBody.MatchString(t.temporaryBody())
}

// passesAsTemporary tries a plain table. It compares the whole definition, because information_schema omits temporary tables.
func (d *Dump) passesAsTemporary(ctx context.Context, t *table) bool {
	body := t.temporaryBody()
	create := t.withSettings("CREATE OR REPLACE TEMPORARY TABLE " + temporary + body)
	created, err := d.target.row(ctx, append(create, "SHOW CREATE TABLE "+temporary)...)
	if err != nil || created[1] != "CREATE TEMPORARY TABLE "+sqlquote.Identifier(temporaryTable.name)+body {
		return false
	}
	return d.loadRows(ctx, t, temporaryTable, sample(t.chunks)) == nil
}
