// Package draft writes a configuration file with comments, which no TOML encoder does.
package draft

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/jedib0t/go-pretty/v6/text"
)

const commentWidth = 100

// File is a configuration to be printed.
type File struct {
	Comment string
	Tables  []Table
	// Notes need the operator's attention. They are printed as comments at the end.
	Notes []string
}

// Table is [cluster.main] for the Path {"cluster", "main"}, or [[cluster.main]] with Array.
// Without a Path it has the top-level keys, and must come first.
type Table struct {
	Comment string
	Path    []string
	Array   bool
	Keys    []Key
	// Disabled comments the whole table out.
	Disabled bool
}

// Key is one setting, with its comment above it.
type Key struct {
	Comment string
	Name    string
	Value   Value
	// Disabled comments the key out.
	Disabled bool
}

// Value is a value in TOML syntax.
type Value struct{ toml string }

func (v Value) String() string { return v.toml }

// String is text that the loader reads back unchanged, dollar signs included.
func String(s string) Value { return Value{quote(strings.ReplaceAll(s, "$", "$$"))} }

// Expanded is text in which the loader fills in ${NAME}.
func Expanded(s string) Value { return Value{quote(s)} }

// List is an array of strings.
func List(items []string) Value {
	values := make([]string, len(items))
	for i, item := range items {
		values[i] = String(item).toml
	}
	return Value{"[" + strings.Join(values, ", ") + "]"}
}

// Bool is true or false.
func Bool(b bool) Value { return Value{strconv.FormatBool(b)} }

// Int is a number.
func Int(n int) Value { return Value{strconv.Itoa(n)} }

// Add appends a key; the comment may be empty.
func (t *Table) Add(name string, value Value, comment string) {
	t.Keys = append(t.Keys, Key{Name: name, Value: value, Comment: comment})
}

// String returns the file as TOML.
func (f File) String() string {
	var parts []string
	if f.Comment != "" {
		parts = append(parts, comment(f.Comment))
	}
	for _, t := range f.Tables {
		parts = append(parts, t.toml())
	}
	if len(f.Notes) > 0 {
		parts = append(parts, comment("Note: "+strings.Join(f.Notes, "\nNote: ")))
	}
	return strings.Join(parts, "\n")
}

func (t Table) toml() string {
	var b strings.Builder
	line := func(disabled bool, s string) {
		if disabled {
			b.WriteString("# ")
		}
		b.WriteString(s + "\n")
	}
	path := make([]string, len(t.Path))
	for i, name := range t.Path {
		path[i] = keyName(name)
	}
	header := "[" + strings.Join(path, ".") + "]"
	if t.Array {
		header = "[" + header + "]"
	}
	b.WriteString(comment(t.Comment))
	if len(path) > 0 {
		line(t.Disabled, header)
	}
	for i, k := range t.Keys {
		if k.Comment != "" && i > 0 {
			b.WriteString("\n")
		}
		b.WriteString(comment(k.Comment))
		line(t.Disabled || k.Disabled, keyName(k.Name)+" = "+k.Value.toml)
	}
	return b.String()
}

// comment wraps text into comment lines. TOML allows no control characters in them.
func comment(s string) string {
	var b strings.Builder
	for paragraph := range strings.Lines(s) {
		paragraph = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(paragraph, "?"), unicode.IsControl), " ")
		for line := range strings.SplitSeq(text.WrapSoft(paragraph, commentWidth), "\n") {
			b.WriteString(strings.TrimRight("# "+line, " ") + "\n")
		}
	}
	return b.String()
}

func keyName(s string) string {
	const bare = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
	if s != "" && strings.Trim(s, bare) == "" {
		return s
	}
	return quote(s)
}

// quote writes a basic string. strconv.Quote would use escapes that TOML lacks.
func quote(s string) string {
	var b strings.Builder
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteString(`\` + string(r))
		case unicode.IsControl(r):
			fmt.Fprintf(&b, `\u%04X`, r)
		default:
			b.WriteRune(r)
		}
	}
	return `"` + b.String() + `"`
}
