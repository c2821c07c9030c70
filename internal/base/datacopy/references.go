package datacopy

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

const quotedName = "`(?:[^`]|``)*`"

// sequenceUse matches a call for a sequence, whose name it captures, or else text in which to ignore one.
var sequenceUse = regexp.MustCompile(`(?:next|last|set)val\((` + quotedName + `\.` + quotedName + `)|` + quoted + `|` + quotedName)

// checkReferences refuses a table that needs something which was dropped since. The trial cannot tell, because it
// creates each table alone.
func (d *Dump) checkReferences(ctx context.Context, donor *session) error {
	exists := map[string]bool{}
	for _, t := range d.tables {
		exists[t.String()] = true
	}
	var queries []string
	for _, t := range d.tables {
		for _, c := range t.columns {
			for _, m := range sequenceUse.FindAllStringSubmatch(c.initial, -1) {
				if m[1] != "" && !exists[m[1]] {
					return fmt.Errorf("the default of %s.%s uses the missing sequence %s: change the default%s",
						t, sqlquote.Identifier(c.name), m[1], orPhysical)
				}
			}
		}
		if strings.Contains(t.body, " FOREIGN KEY (") {
			queries = append(queries, "SELECT CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, "+
				"UNIQUE_CONSTRAINT_SCHEMA, REFERENCED_TABLE_NAME "+
				"FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE UNIQUE_CONSTRAINT_NAME IS NULL AND "+t.matches("CONSTRAINT_SCHEMA"))
		}
	}
	unindexed, err := donor.rows(ctx, queries...)
	for _, r := range unindexed {
		if parent := (object{r[3], r[4]}); exists[parent.String()] { // a key without any parent can be created
			return fmt.Errorf("the foreign key %s of %s has no matching index in %s: add the index or drop the key%s",
				sqlquote.Identifier(r[2]), object{r[0], r[1]}, parent, orPhysical)
		}
	}
	return err
}
