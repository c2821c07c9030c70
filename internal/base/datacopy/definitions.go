package datacopy

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// definition is a CREATE statement with the session settings under which it was written.
type definition struct {
	object
	text, mode, charset, collation string
}

// trigger also has the parts from which the trial creates it on another table.
type trigger struct {
	definition
	timing string
	// schemaCollation is that of its schema when it was created. It applies to the trigger's variables.
	schemaCollation string
}

const comment = `/\*.*?\*/|(?:--\s|#)[^\n]*`

// triggerHead matches the end of FOR EACH ROW, which it captures, or else a name or comment in which to ignore those words.
var triggerHead = regexp.MustCompile(`(?is)(\bEACH(?:\s|` + comment + `)+ROW\b)|` + quotedName + `|"[^"]*"|` + comment)

// action returns the body as it was written. The ACTION_STATEMENT of information_schema has lost its escapes.
func (g trigger) action() string {
	for _, m := range triggerHead.FindAllStringSubmatchIndex(g.text, -1) {
		if end := m[3]; end >= 0 {
			return g.text[end:]
		}
	}
	return ""
}

// readDefinitions reads everything but rows. Routines, events and accounts are rows of system tables.
func (d *Dump) readDefinitions(ctx context.Context, donor *session) (err error) {
	if d.schemas, err = readSchemas(ctx, donor); err != nil {
		return err
	}
	for _, step := range []func(context.Context, *session) error{d.readTableDefinitions, d.checkReferences, d.readViews, d.readTriggers} {
		if err := step(ctx, donor); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dump) readTableDefinitions(ctx context.Context, donor *session) error {
	tables, err := listTables(ctx, donor, d.StateSchema)
	if err != nil {
		return err
	}
	columns, err := readColumns(ctx, donor, storedSchemas)
	if err != nil {
		return err
	}
	d.system, d.tables, d.views = nil, nil, nil
	for _, t := range tables {
		if t.columns = columns[t.object]; t.isView() {
			d.views = append(d.views, definition{object: t.object, mode: loadMode})
		} else if err := t.checkCopyable(d.insertsHistory); err != nil {
			return donor.failed(err)
		}
	}
	tables = slices.DeleteFunc(tables, (*table).isView)
	created, err := donor.rows(ctx, each(tables, func(t *table) string { return "SHOW CREATE TABLE " + t.String() })...)
	if err != nil {
		return err
	}
	// This cannot wait for the snapshot: a transaction that has written a temporary table releases no metadata lock.
	if err := readExact(ctx, donor, tables...); err != nil {
		return err
	}
	for i, t := range tables {
		if t.isSystem() {
			d.system = append(d.system, t)
		} else {
			t.body = withExact(strings.TrimPrefix(created[i][1], "CREATE TABLE "+sqlquote.Identifier(t.name)), t.columns)
			d.tables = append(d.tables, t)
		}
	}
	return nil
}

func (d *Dump) readTriggers(ctx context.Context, donor *session) error {
	tables := map[object]*table{}
	for _, t := range d.tables {
		tables[t.object] = t
	}
	listed, err := donor.rows(ctx, "SELECT TRIGGER_SCHEMA, TRIGGER_NAME, EVENT_OBJECT_TABLE, "+
		"CONCAT(ACTION_TIMING, ' ', REPLACE(EVENT_MANIPULATION, ',', ' OR ')) "+
		"FROM information_schema.TRIGGERS ORDER BY ACTION_ORDER")
	if err != nil {
		return err
	}
	created, err := donor.rows(ctx, each(listed, func(r []string) string {
		return "SHOW CREATE TRIGGER " + object{r[0], r[1]}.String()
	})...)
	if err != nil {
		return err
	}
	for i, r := range listed {
		if t, c := tables[object{r[0], r[2]}], created[i]; t != nil {
			t.triggers = append(t.triggers, trigger{definition{object{r[0], r[1]}, c[2], c[1], c[3], c[4]}, r[3], c[5]})
		}
	}
	return nil
}

// create returns the statements that create the table under a name.
func (t *table) create(name object, body string) []string {
	return t.withSettings("CREATE TABLE " + name.String() + body)
}

func (t *table) withSettings(create string) []string {
	return []string{fmt.Sprintf("SET NAMES utf8mb4, max_heap_table_size=GREATEST(@@global.max_heap_table_size, %d)", t.heap),
		create, rowSettings}
}

func (f definition) settings() string {
	return "SET sql_mode=" + sqlquote.Binary(f.mode) + ", character_set_client=" + sqlquote.Binary(f.charset) +
		", collation_connection=" + sqlquote.Binary(f.collation)
}

// create runs the statement in its schema. It ends its batch, because it may end in a comment.
func (f definition) create(ctx context.Context, s *session) error {
	err := s.define(ctx, "USE "+sqlquote.Identifier(f.schema), f.settings(), f.text)
	if failed := s.exec(ctx, rowSettings, "USE mysql"); err == nil {
		return failed
	}
	return err
}

func (g trigger) create(ctx context.Context, s *session) error {
	now, err := s.row(ctx, "USE "+sqlquote.Identifier(g.schema), "SELECT @@collation_database")
	if err != nil {
		return err
	}
	if now[0] == g.schemaCollation {
		return g.definition.create(ctx, s)
	}
	alter := "ALTER DATABASE " + sqlquote.Identifier(g.schema) + " COLLATE "
	if err := s.exec(ctx, alter+sqlquote.Binary(g.schemaCollation)); err != nil {
		return err
	}
	if err := g.definition.create(ctx, s); err != nil {
		return err
	}
	return s.exec(ctx, alter+sqlquote.Binary(now[0]))
}
