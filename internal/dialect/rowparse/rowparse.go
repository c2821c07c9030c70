// Package rowparse reads the typed columns of a probe's row, for both MariaDB and MySQL.
package rowparse

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Parser keeps the first error, so that a caller can read many columns and check once. An unexpected value is always an
// error, because a decision would take it for zero, empty or off.
type Parser struct {
	Row sqlrows.Row
	Err error
	// failed is the column of Err.
	failed string
}

// Note records the error of a column, unless there is an earlier one.
func (p *Parser) Note(column string, err error) {
	if err != nil && p.Err == nil {
		p.Err, p.failed = fmt.Errorf("%s: %w", column, err), column
	}
}

// NotNull reads a column that may be empty, but neither NULL nor missing.
func (p *Parser) NotNull(column string) string {
	v, ok := p.Row.Value(column)
	if !ok {
		p.Note(column, errors.New("the value is NULL or missing"))
	}
	return v
}

// Number reads a whole number.
func (p *Parser) Number(column string) uint64 {
	v := p.NotNull(column)
	n, err := strconv.ParseUint(v, 10, 64)
	if err != nil {
		p.Note(column, fmt.Errorf("%.40q is not a whole number", v))
	}
	return n
}

// RequireNumbers checks columns that another function reads.
func (p *Parser) RequireNumbers(columns ...string) {
	for _, column := range columns {
		p.Number(column)
	}
}

// Position reads a GTID position of MariaDB.
func (p *Parser) Position(column string) gtid.Position {
	pos, err := gtid.ParsePosition(p.NotNull(column))
	p.Note(column, err)
	return pos
}

// Set reads a GTID set of MySQL.
func (p *Parser) Set(column string) gtid.Set {
	set, err := gtid.ParseSet(p.NotNull(column))
	p.Note(column, err)
	return set
}

// Word returns the word that a column has, in whichever case.
func (p *Parser) Word(column string, words ...string) string {
	v := p.NotNull(column)
	for _, word := range words {
		if strings.EqualFold(v, word) {
			return word
		}
	}
	p.Note(column, fmt.Errorf("%.40q is not one of %s", v, strings.Join(words, ", ")))
	return ""
}

// Flag reads a boolean variable.
func (p *Parser) Flag(column string) topology.Tri {
	switch p.Word(column, "0", "1", "OFF", "ON") {
	case "1", "ON":
		return topology.Yes
	case "0", "OFF":
		return topology.No
	}
	return topology.Unknown
}

// Thread reads the state of a replication thread.
func (p *Parser) Thread(column string) string {
	return p.Word(column, "Yes", "No", "Connecting", "Preparing")
}

// Lag reads a channel's lag in seconds, which is NULL while a thread is stopped.
func (p *Parser) Lag(column string) (known topology.Tri, seconds uint64) {
	seconds, ok, err := p.Row.Uint(column)
	p.Note(column, err)
	if !ok {
		return topology.Unknown, 0
	}
	return topology.Yes, seconds
}

// Tolerate makes the error a fault of the server, which stays in use. That is safe only for columns whose fields can
// express that they are unknown.
func (p *Parser) Tolerate(s *topology.Server) {
	if p.Err != nil {
		s.Faults = append(s.Faults, topology.Fault{Code: "probe_failed",
			Text:   s.Name + ": " + p.failed + " cannot be parsed, and counts as unknown",
			Remedy: "check that this release supports the server's version"})
	}
}
