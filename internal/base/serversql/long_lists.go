package serversql

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// Servers cut a long list without a sign, except in SELECT @@global. These are lengths in bytes that are certainly whole.
const (
	// SHOW VARIABLES cuts after 1,024 to 4,096 characters.
	wholeVariable = 1000
	// The replica status of MariaDB 11.8 cuts after 21,844 characters. Those of 10.11 and MySQL do not cut.
	wholeStatus = 21000
)

// CompleteVariables replaces the long filters in a result of SHOW GLOBAL VARIABLES with their whole values. It sends nothing
// if all are short.
func CompleteVariables(variables *sqlrows.Table, query func(sql string) ([]sqlrows.Table, error)) error {
	var long longValues
	value := slices.Index(variables.Columns, "Value")
	for i := range variables.Rows {
		row := variables.Row(i)
		if name := row.String("Variable_name"); len(row.String("Value")) > wholeVariable && isFilter(name) {
			long.add(&variables.Rows[i][value], name)
		}
	}
	return long.read(query)
}

// CompleteChannels does the same for a result of SHOW ALL SLAVES STATUS. It leaves MySQL's replica status as it is.
func CompleteChannels(status *sqlrows.Table, query func(sql string) ([]sqlrows.Table, error)) error {
	var long longValues
	for i, cells := range status.Rows {
		channel, isMariaDB := status.Row(i).Value("Connection_name")
		if channel != "" {
			channel = sqlquote.Identifier(channel) + "."
		}
		for j, column := range status.Columns[:min(len(status.Columns), len(cells))] {
			if isMariaDB && cells[j] != nil && len(*cells[j]) > wholeStatus && isFilter(strings.ToLower(column)) {
				long.add(&cells[j], channel+strings.ToLower(column))
			}
		}
	}
	return long.read(query)
}

// isFilter also keeps the names that a server reports out of SQL. Lists of IDs have no variable.
func isFilter(name string) bool {
	return name == topology.BinlogDoDB || name == topology.BinlogIgnoreDB ||
		slices.Contains(topology.ApplyVariables(), name) && strings.HasPrefix(name, "replicate_") && !strings.HasSuffix(name, "_ids")
}

// longValues are cells of a result that may be cut, and the variables that have their values.
type longValues struct {
	cells     []**string
	variables []string
}

func (l *longValues) add(cell **string, variable string) {
	l.cells, l.variables = append(l.cells, cell), append(l.variables, "@@global."+variable)
}

func (l *longValues) read(query func(sql string) ([]sqlrows.Table, error)) error {
	if len(l.cells) == 0 {
		return nil
	}
	tables, err := query("SELECT " + strings.Join(l.variables, ","))
	if err != nil || len(tables) == 0 || len(tables[0].Rows) == 0 {
		return err
	}
	for i, whole := range tables[0].Rows[0] {
		if i < len(l.cells) && whole != nil { // NULL is for a channel that has just been removed
			*l.cells[i] = whole
		}
	}
	return nil
}
