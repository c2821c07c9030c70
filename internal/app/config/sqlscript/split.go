// Package sqlscript splits a file of SQL into statements.
//
// It accepts two layouts: statements that end with a semicolon and may span lines, as for the
// mariadb client, and one statement per line with optional semicolons, as for MaxScale. It
// refuses text that fits neither or both, because half a statement can be valid and
// destructive: an UPDATE without its WHERE.
package sqlscript

import (
	"fmt"
	"slices"
	"strings"
)

// Split returns the parts of a script, to be joined with semicolons and sent as one
// multi-statement query. An error gives a line number and never quotes the script.
func Split(text string) ([]string, error) {
	lines, err := lex(text)
	if err != nil {
		return nil, err
	}
	var out []string
	start := 0
	for i, l := range lines {
		if !l.terminated && i < len(lines)-1 && lines[i+1].custom == l.custom {
			continue
		}
		statements, err := splitGroup(lines[start : i+1])
		if err != nil {
			return nil, err
		}
		out, start = append(out, statements...), i+1
	}
	return out, nil
}

// splitGroup reads the lines up to a delimiter, either as one statement or as one per line.
func splitGroup(lines []line) ([]string, error) {
	if lines[0].startsWith(clauses) {
		return nil, fmt.Errorf("line %d: a statement cannot start like this: remove the semicolon before it", lines[0].number)
	}
	texts := make([]string, len(lines))
	for i, l := range lines {
		texts[i] = l.text
	}
	found, terminated := boundaries(lines), lines[len(lines)-1].terminated
	joined, split, doubt := slices.Index(found, continues), slices.Index(found, separates), slices.Index(found, unclear)
	switch {
	case joined >= 0 && split >= 0:
		return nil, fmt.Errorf("line %d continues a statement, but line %d seems to start one without a semicolon before it: "+
			"end every statement with a semicolon", lines[joined+1].number, lines[split+1].number)
	case joined >= 0 && !terminated:
		return nil, fmt.Errorf("line %d continues the statement of line %d, which has no terminator: "+
			"end a statement that spans lines with a semicolon", lines[joined+1].number, lines[0].number)
	case joined >= 0:
		return []string{strings.Join(texts, "\n")}, nil
	case doubt >= 0 && terminated:
		return nil, fmt.Errorf("line %d may be a new statement or continue line %d: "+
			"end line %[2]d with a semicolon, or indent line %[1]d to continue it", lines[doubt+1].number, lines[doubt].number)
	}
	return texts, nil
}

// boundaries classifies the break after each line but the last.
func boundaries(lines []line) []boundary {
	var s statement
	out := make([]boundary, len(lines)-1)
	for i := range out {
		s.add(lines[i].tokens)
		out[i] = s.boundaryBefore(lines[i+1])
		switch {
		case out[i] == unclear && lines[i+1].indent > lines[0].indent:
			out[i] = continues
		case out[i] == separates:
			s = statement{}
		}
	}
	return out
}
