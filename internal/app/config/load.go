package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// DefaultPath is where the packages put the configuration, and where both programs look for it.
const DefaultPath = "/etc/lockstep/lockstep.toml"

// Load reads the configuration from a file. The error is a [Problems] if the file
// could be read. The function env looks up an environment variable, as
// [os.LookupEnv] does; nil stands for an empty environment.
func Load(path string, env func(string) (string, bool)) (*File, error) {
	text, info, err := textfile.Read(path, MaxSize)
	if err != nil {
		return nil, fmt.Errorf("cannot load the configuration: %w", err)
	}
	return parse(path, text, env, info.Mode())
}

// Parse checks the text of a configuration. The path is used for messages and as
// the place from which relative file names count; the file itself is not read.
// The error is a [Problems]. For env see [Load].
func Parse(path string, text []byte, env func(string) (string, bool)) (*File, error) {
	decoded, err := textfile.Decode(text, MaxSize)
	if err != nil {
		return nil, Problems{{File: path, Text: unreadable(err).text}}
	}
	return parse(path, decoded, env, 0)
}

// parse does the work of Load and Parse; mode is that of the file, if it has one.
func parse(path, text string, env func(string) (string, bool), mode fs.FileMode) (*File, error) {
	if env == nil {
		env = func(string) (string, bool) { return "", false }
	}
	r := &reader{path: path, env: env, mode: mode}
	f, problems := r.document(text)
	if len(problems) == 0 {
		return f, nil
	}
	if other := foreignFormat(text); other != nil {
		return nil, Problems{{File: path, Text: other.text, Remedy: other.remedy}}
	}
	return nil, problems
}

func (r *reader) document(text string) (*File, Problems) {
	var doc map[string]any
	if _, problem := r.decode(text, &doc, mayBeSecret); problem != nil {
		return nil, Problems{*problem}
	}
	f := r.file(r.table("", schema, doc))
	sortByLine(r.warnings)
	f.Warnings = r.warnings
	sortByLine(r.problems)
	if r.full() {
		return nil, append(r.problems, Problem{File: r.path, Text: fmt.Sprintf("stopped after %d errors", maxProblems)})
	}
	return f, r.problems
}

// DecodeTOML reads a file other than the configuration into a struct, within the same limits. It returns the keys for which
// the struct has no field. The error is a [Problems], and quotes no value.
func DecodeTOML(path, text string, into any) (unknown []string, err error) {
	r := &reader{path: path}
	meta, problem := r.decode(text, into, func(string) bool { return true })
	if problem != nil {
		return nil, Problems{*problem}
	}
	for _, key := range meta.Undecoded() {
		unknown = append(unknown, key.String())
	}
	return unknown, nil
}

// decode is the only way from a file's text to the TOML decoder, which has no limits of its own.
func (r *reader) decode(text string, into any, secret func(key string) bool) (toml.MetaData, *Problem) {
	if err := textfile.CheckUTF8(text); err != nil {
		return toml.MetaData{}, &Problem{File: r.path, Text: err.Error()}
	}
	var exceeded *Problem
	if r.lines, exceeded = scanLines(text); exceeded != nil {
		exceeded.File = r.path
		return toml.MetaData{}, exceeded
	}
	meta, err := toml.Decode(text, into)
	if err != nil {
		return meta, new(r.syntax(err, text, secret))
	}
	return meta, nil
}

// syntax turns an error of the TOML decoder into a problem. The decoder quotes
// what it could not read, which next to a password may be the password.
func (r *reader) syntax(err error, text string, secret func(key string) bool) Problem {
	pe, ok := errors.AsType[toml.ParseError](err)
	if !ok { // a value has the wrong type for its field, and the message names only the key and the types
		return Problem{File: r.path, Text: err.Error()}
	}
	p := Problem{File: r.path, Line: pe.Position.Line, Text: "this is not valid TOML"}
	if secret(pe.LastKey) {
		p.Remedy = "check this line and the previous one"
	} else {
		p.Text += ": " + pe.Message
	}
	if mayBeSecret(pe.LastKey) { // any other key could be a pasted token
		p.Key = pe.LastKey
	}
	p.Remedy = cmp.Or(syntaxRemedy(text, p.Line), p.Remedy)
	return p
}

var unquotedValue = regexp.MustCompile(`^\s*([\w-]+)\s*=\s*([^\s"'\[{#]+)`)

// syntaxRemedy recognises text pasted from a word processor or an INI file. It quotes no value.
func syntaxRemedy(text string, number int) string {
	line := ""
	for line = range strings.Lines(text) {
		if number--; number <= 0 {
			break
		}
	}
	if strings.ContainsAny(line, "“”‘’„\u00a0") {
		return "replace the typographic quotes or non-breaking spaces on this line with plain ones"
	}
	if strings.HasPrefix(line, "```") {
		return "remove the lines of backticks that were copied with the example"
	}
	m := unquotedValue.FindStringSubmatch(line)
	if m == nil {
		return ""
	}
	if _, err := toml.Decode("value = "+m[2], &struct{}{}); err == nil {
		return ""
	}
	return cmp.Or(foreignHint(schema, m[1]), "put text and durations in quotes, and write booleans as true or false")
}

// mayBeSecret reports whether the value of a key, or a part of it, may be a secret.
func mayBeSecret(key string) bool {
	for _, word := range []string{"pas", "secret", "command", "url", "token", "authorization", "pw"} {
		if strings.Contains(strings.ToLower(key), word) {
			return true
		}
	}
	return false
}

func sortByLine(ps []Problem) {
	slices.SortStableFunc(ps, func(a, b Problem) int { return cmp.Compare(a.Line, b.Line) })
}
