package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"go.yaml.in/yaml/v4"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// page is text for people that is being written.
type page struct {
	out                    io.Writer
	colour, noHeaders, tsv bool
	// width is where prose wraps; 0 for nowhere.
	width int
}

// render writes an answer in the chosen format.
func (a *app) render(out *bytes.Buffer, ans answer) error {
	switch a.output {
	case formatJSON:
		return writeJSON(out, ans.data)
	case formatYAML:
		return writeYAML(out, ans.data)
	}
	ans.text(&page{out: out, colour: a.colour && !a.tsv, noHeaders: a.noHeaders, tsv: a.tsv, width: terminalWidth(a.stdout)})
	return nil
}

func writeJSON(out io.Writer, data any) error {
	var buf strings.Builder
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(data); err != nil {
		return err
	}
	_, err := io.WriteString(out, redact.EscapeControls(buf.String()))
	return err
}

// writeYAML writes the JSON form as YAML: same names, same order.
func writeYAML(out io.Writer, data any) error {
	var buf bytes.Buffer
	if err := writeJSON(&buf, data); err != nil {
		return err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(buf.Bytes(), &doc); err != nil {
		return fmt.Errorf("as YAML: %w", err)
	}
	plain(&doc)
	// Values are not wrapped, so that a script finds each value on the line of its key.
	encoded, err := yaml.Dump(&doc, yaml.WithV3Defaults(), yaml.WithIndent(2), yaml.WithLineWidth(-1))
	if err != nil {
		return fmt.Errorf("as YAML: %w", err)
	}
	_, err = io.WriteString(out, redact.EscapeControls(string(encoded)))
	return err
}

// plain drops the braces and quotes that JSON needs. Strings that YAML would
// read as something else, or that need escapes, keep their quotes.
func plain(n *yaml.Node) {
	if len(n.Content) > 0 || n.Kind == yaml.ScalarNode && redact.EscapeControls(n.Value) == n.Value {
		n.Style = 0
	}
	for _, c := range n.Content {
		plain(c)
	}
}

// line writes a line.
func (p *page) line(format string, args ...any) {
	_, _ = fmt.Fprintf(p.out, format+"\n", args...) // into a buffer
}

// table writes rows below a header, nil for none.
func (p *page) table(header []string, rows [][]string) {
	if p.tsv {
		for _, r := range rows {
			p.line("%s", strings.Join(r, "\t")) // clean has removed tabs from the cells
		}
		return
	}
	t := table.NewWriter()
	t.SetStyle(table.Style{
		Box:    table.BoxStyle{PaddingRight: "  "},
		Format: table.FormatOptions{Header: text.FormatDefault, Row: text.FormatDefault},
	})
	t.SuppressTrailingSpaces()
	if header != nil && !p.noHeaders {
		t.AppendHeader(row(header))
	}
	for _, r := range rows {
		t.AppendRow(row(r))
	}
	p.line("%s", t.Render())
}

func row(cells []string) table.Row {
	out := make(table.Row, len(cells))
	for i, c := range cells {
		out[i] = c
	}
	return out
}

// Colours. Each says what the text says too.
const (
	red    = "31"
	green  = "32"
	yellow = "33"
)

func (p *page) paint(code, s string) string {
	if !p.colour || code == "" {
		return s
	}
	return "\x1b[" + code + "m" + s + "\x1b[0m"
}

// state writes the labels of a server.
func (p *page) state(s monitor.ServerView) string {
	if len(s.State) == 0 {
		return "unknown"
	}
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(n string) bool { return slices.Contains(s.StateWithoutExpected(), n) })
	}
	code := ""
	switch {
	case has(topology.LabelDown, topology.LabelAuthError):
		code = red
	case has(topology.LabelLagging, topology.LabelMaintenance, topology.LabelDrained, topology.LabelRebuilding, topology.LabelOffline):
		code = yellow
	case has(topology.LabelRunning):
		code = green
	}
	return p.paint(code, clean(strings.Join(s.State, ", ")))
}

// clean takes control characters out of text that others have written: it must
// not steer the terminal or break lines.
func clean(s string) string { return redact.Controls(s) }

// or returns the cleaned text, or other for none.
func or(s, other string) string {
	if s == "" {
		return other
	}
	return clean(s)
}

func yesNo(b *bool) string {
	switch {
	case b == nil:
		return "unknown"
	case *b:
		return "yes"
	}
	return "no"
}

// nullable writes a value that may be null as JSON does.
func nullable(b *bool) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprint(*b)
}

// about rounds a measured or estimated duration.
func about(ms int64) string { return human.Duration(time.Duration(ms) * time.Millisecond) }

// ms writes a setting exactly.
func ms(n int64) string { return (time.Duration(n) * time.Millisecond).String() }
