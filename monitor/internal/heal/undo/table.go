package undo

import (
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

type tableName struct {
	schema, table string
}

func (n tableName) String() string {
	return sqlquote.Identifier(n.schema) + "." + sqlquote.Identifier(n.table)
}

// table is a definition from information_schema. It has no columns if the table does not exist.
type table struct {
	name tableName
	// kind is the TABLE_TYPE.
	kind, engine string
	columns      []column
	cascades     []cascade
	// index is that of the unique key, if it is known.
	index *index
	// functionalIndex is true if an index has an expression for a key part.
	functionalIndex bool
	// scanned estimates how many rows the server reads to find one. It is zero for a table with a unique key.
	scanned int
	// size estimates the number of rows of a table without one.
	size int
}

type column struct {
	// charset is "" for all but text.
	name, dataType, charset string
	// key is true in the primary key, or in the unique key that takes its place.
	key, nullable, unsigned bool
	// virtual and stored are the two kinds of generated column.
	virtual, stored bool
}

// loggedTypes maps each DATA_TYPE to the types that it can have in the binary log.
var loggedTypes = func() map[string][]byte {
	types := map[string][]byte{}
	for kind, names := range map[byte]string{
		mysql.MYSQL_TYPE_TINY:       "tinyint",
		mysql.MYSQL_TYPE_SHORT:      "smallint",
		mysql.MYSQL_TYPE_INT24:      "mediumint",
		mysql.MYSQL_TYPE_LONG:       "int",
		mysql.MYSQL_TYPE_LONGLONG:   "bigint",
		mysql.MYSQL_TYPE_NEWDECIMAL: "decimal",
		mysql.MYSQL_TYPE_FLOAT:      "float",
		mysql.MYSQL_TYPE_DOUBLE:     "double",
		mysql.MYSQL_TYPE_BIT:        "bit",
		mysql.MYSQL_TYPE_YEAR:       "year",
		mysql.MYSQL_TYPE_DATE:       "date",
		mysql.MYSQL_TYPE_TIME2:      "time",
		mysql.MYSQL_TYPE_DATETIME2:  "datetime",
		mysql.MYSQL_TYPE_TIMESTAMP2: "timestamp",
		mysql.MYSQL_TYPE_ENUM:       "enum",
		mysql.MYSQL_TYPE_SET:        "set",
		mysql.MYSQL_TYPE_STRING:     "char binary inet4 inet6 uuid",
		mysql.MYSQL_TYPE_VARCHAR:    "varchar varbinary vector",
		mysql.MYSQL_TYPE_BLOB:       "tinytext text mediumtext longtext tinyblob blob mediumblob longblob",
		mysql.MYSQL_TYPE_JSON:       "json",
		mysql.MYSQL_TYPE_VECTOR:     "vector",
		mysql.MYSQL_TYPE_GEOMETRY:   "geometry point linestring polygon multipoint multilinestring multipolygon geometrycollection geomcollection",
	} {
		for name := range strings.FieldsSeq(names) {
			types[name] = append(types[name], kind)
		}
	}
	return types
}()

// comparable reports whether a value of the column can be written as an exact SQL condition.
func (c column) comparable() bool {
	return c.dataType != "json" && c.dataType != "vector" && !slices.Contains(loggedTypes[c.dataType], mysql.MYSQL_TYPE_GEOMETRY)
}

// indexable reports whether such a condition can use an index.
func (c column) indexable() bool {
	return c.comparable() && !slices.Contains([]string{"float", "double", "set"}, c.dataType)
}

func (c column) integer() bool {
	return slices.Contains([]string{"tinyint", "smallint", "mediumint", "int", "bigint"}, c.dataType)
}

// listable reports whether IN compares the column's values as = does, and the server returns them as the binary log has them.
func (c column) listable() bool {
	return c.integer() || slices.Contains([]string{"char", "varchar", "binary", "varbinary"}, c.dataType)
}

// recomputed reports whether withGenerated checks the column.
func (c column) recomputed() bool { return c.stored && c.comparable() }

// unique reports whether the table has an index by which SQL finds each row. Otherwise equal rows are counted.
func (t *table) unique() bool {
	return slices.ContainsFunc(t.columns, func(c column) bool { return c.key }) &&
		!slices.ContainsFunc(t.columns, func(c column) bool { return c.key && !c.indexable() })
}

// inKey reports whether the keys of a table name the column.
func (c column) inKey(unique bool) bool {
	if unique {
		return c.key
	}
	return c.comparable() && !c.virtual
}

// keyColumns are the columns that the keys name.
func (t *table) keyColumns() []column {
	unique := t.unique()
	return slices.DeleteFunc(slices.Clone(t.columns), func(c column) bool { return !c.inKey(unique) })
}

// selectList reads the stored columns in a form that tells all their values apart.
func (t *table) selectList() string {
	var list []string
	for _, c := range t.columns {
		switch name := sqlquote.Identifier(c.name); {
		case c.virtual:
		case c.dataType == "float" || c.dataType == "double":
			list = append(list, name+"*1e0") // prints every digit
		case c.dataType == "enum" || c.dataType == "set":
			list = append(list, "CAST("+name+" AS UNSIGNED)")
		default:
			list = append(list, name)
		}
	}
	return strings.Join(list, ",")
}
