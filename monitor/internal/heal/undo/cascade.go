package undo

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/internal/wire"
)

// cascade is a foreign key with CASCADE or SET NULL.
type cascade struct {
	// parent is InnoDB's name of the table that the key refers to.
	parent string
	// columns include the parent's columns in the key. MariaDB lists them by the name of the key, which it cuts short
	// and which from 12.1 on is unique only within a table, so columns of other keys can be among them.
	columns []string
	// width is the number of columns in the key.
	width              int
	onDelete, onUpdate bool
}

// queueCascades asks InnoDB, because REFERENTIAL_CONSTRAINTS silently omits the tables that the account may not see.
func (s *session) queueCascades(keys *[]cascade) {
	const onDelete, onUpdate = "TYPE&3<>0", "TYPE&12<>0" // CASCADE or SET NULL
	view := "information_schema.INNODB_FOREIGN"
	if s.mariaDB {
		view = "information_schema.INNODB_SYS_FOREIGN"
	}
	columns := map[string][]string{}
	s.queue("SELECT ID, REF_COL_NAME FROM "+view+"_COLS", func(rows [][]string, err error) error {
		if wire.HasCode(err, sqlcode.SpecificAccessDenied) {
			return refuse(Privilege, "the monitor's account needs the PROCESS privilege to see the foreign keys")
		}
		for _, r := range rows {
			columns[r[0]] = append(columns[r[0]], r[1])
		}
		return err
	})
	s.queueRows("SELECT ID, REF_NAME, N_COLS, "+onDelete+", "+onUpdate+" FROM "+view+" WHERE "+onDelete+" OR "+onUpdate, func(r []string) {
		width, _ := strconv.Atoi(r[2])
		*keys = append(*keys, cascade{parent: r[1], columns: columns[r[0]], width: width, onDelete: r[3] == "1", onUpdate: r[4] == "1"})
	})
}

// spellings are the forms that the two parts of a table's name may have in InnoDB.
type spellings struct{ schemas, tables []string }

func (s *session) queueSpellings(name tableName) *spellings {
	found := &spellings{[]string{name.schema}, []string{name.table}}
	if s.mariaDB { // both parts are encoded like file names, unless they date from before that encoding
		for _, part := range []*[]string{&found.schemas, &found.tables} {
			plain := (*part)[0]
			s.queueRows("SELECT CAST(CONVERT("+sqlquote.Backslashed(plain)+" USING filename) AS BINARY)", func(r []string) {
				*part = []string{r[0], r[0] + reservedSuffix, strings.TrimPrefix(plain, "#mysql50#")}
			})
		}
	}
	return found
}

// referringTo returns the keys that may refer to a table.
func referringTo(name *spellings, keys []cascade) []cascade {
	return slices.DeleteFunc(slices.Clone(keys), func(k cascade) bool { return !k.mayReferTo(name.schemas, name.tables) })
}

const (
	// reservedSuffix follows a name that Windows reserves for a device, such as aux, on every platform.
	reservedSuffix = "@@@"
	// longName is the length from which MariaDB may have cut a name short. That takes 39 Japanese letters.
	longName = 192
)

// mayReferTo takes the possible spellings of the parts of a name. It ignores case, as lower_case_table_names may.
func (k cascade) mayReferTo(schemas, tables []string) bool {
	parent := strings.ToLower(k.parent)
	for _, schema := range schemas {
		for _, table := range tables {
			name := strings.ToLower(schema + "/" + table)
			if name == parent || len(k.parent) >= longName && strings.HasPrefix(name, parent) {
				return true
			}
		}
	}
	return false
}

// watched returns the positions of the columns whose update the key may pass on: all, unless its columns are found.
func (k cascade) watched(t *table) []int {
	var found, all []int
	for i, c := range t.columns {
		all = append(all, i)
		if slices.ContainsFunc(k.columns, func(name string) bool { return strings.EqualFold(name, c.name) }) {
			found = append(found, i)
		}
	}
	if len(found) < max(k.width, 1) {
		return all
	}
	return found
}

// cascadeRisk is what any foreign key may pass on from a table: a delete, or an update of the watched columns.
type cascadeRisk struct {
	onDelete bool
	watched  []int
}

func cascadeRiskOf(t *table) (r cascadeRisk) {
	for _, k := range t.cascades {
		r.onDelete = r.onDelete || k.onDelete
		if k.onUpdate {
			r.watched = append(r.watched, k.watched(t)...)
		}
	}
	return r
}

// check refuses a change that InnoDB may have passed on to other rows without logging them.
func (r cascadeRisk) check(t *table, layout *replication.TableMapEvent, c change) error {
	switch {
	case c.before == nil || c.cascadesLogged:
	case c.after == nil && r.onDelete:
		return refuse(Cascade, "a row of %s was deleted, and a foreign key has ON DELETE CASCADE or SET NULL", t.name)
	case c.after != nil && len(r.watched) > 0:
		before, after := c.before.cells(layout), c.after.cells(layout)
		for _, i := range r.watched {
			if !bytes.Equal(before[i], after[i]) {
				return refuse(Cascade, "column %s of %s was updated, and a foreign key has ON UPDATE CASCADE or SET NULL",
					sqlquote.Identifier(t.columns[i].name), t.name)
			}
		}
	}
	return nil
}
