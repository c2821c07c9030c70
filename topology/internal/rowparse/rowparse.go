// Package rowparse reads the typed columns of a probe's row, for both MariaDB and MySQL.
package rowparse

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Parser keeps the first error, so that a caller can read many columns and check once.
type Parser struct {
	Row sqlrows.Row
	Err error
}

// Note records the error of a column, unless there is an earlier one.
func (p *Parser) Note(column string, err error) {
	if err != nil && p.Err == nil {
		p.Err = fmt.Errorf("%s: %w", column, err)
	}
}

// Number reads a whole number. It is zero if the column is missing, NULL or empty.
func (p *Parser) Number(column string) uint64 {
	v, ok := p.Row.Value(column)
	if !ok || v == "" {
		return 0
	}
	n, err := strconv.ParseUint(v, 10, 64)
	p.Note(column, err)
	return n
}

// Position reads a GTID position of MariaDB.
func (p *Parser) Position(column string) gtid.Position {
	pos, err := gtid.ParsePosition(p.Row.String(column))
	p.Note(column, err)
	return pos
}

// Set reads a GTID set of MySQL.
func (p *Parser) Set(column string) gtid.Set {
	set, err := gtid.ParseSet(p.Row.String(column))
	p.Note(column, err)
	return set
}

// Flag reads a boolean variable. Any other text is Unknown, not an error.
func (p *Parser) Flag(column string) topology.Tri {
	switch strings.ToUpper(p.Row.String(column)) {
	case "1", "ON":
		return topology.Yes
	case "0", "OFF":
		return topology.No
	}
	return topology.Unknown
}
