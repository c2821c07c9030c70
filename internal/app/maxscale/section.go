package maxscale

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
)

// section is one [section]. Its accessors record which keys were read, so that the rest can be
// listed, and keep the first error.
type section struct {
	name string
	// kind is the value of type.
	kind   string
	values map[string]string
	used   map[string]bool
	// env looks up a $VARIABLE; it is nil without substitute_variables.
	env func(string) (string, bool)
	err error
}

func newSection(name string) *section {
	return &section{name: name, values: map[string]string{}, used: map[string]bool{}}
}

var (
	// placeholder matches what a template engine or envsubst should have replaced.
	placeholder     = regexp.MustCompile(`\$\{\w+[^}]*\}|\{\{.*\}\}|^\$[A-Z_][A-Z0-9_]*$`)
	trailingComment = regexp.MustCompile(`(?m)[ \t]+[#;][^'"\n]*$`)
	variablePattern = regexp.MustCompile(`^\$[A-Za-z_]\w*$`)
)

func (s *section) fail(key, format string, args ...any) {
	if s.err == nil {
		s.err = fmt.Errorf("[%s] %s: %s", s.name, key, fmt.Sprintf(format, args...))
	}
}

func (s *section) has(key string) bool { _, ok := s.values[key]; return ok }

// either returns the current name of a key, or the older one if the section uses that.
func (s *section) either(key, older string) string {
	if !s.has(key) && s.has(older) {
		return older
	}
	return key
}

// variable returns the environment variable that a key refers to, or "".
func (s *section) variable(key string) string {
	s.used[key] = true
	if value := trailingComment.ReplaceAllString(s.values[key], ""); s.env != nil && variablePattern.MatchString(value) {
		return value[1:]
	}
	return ""
}

func (s *section) text(key string) string {
	name := s.variable(key)
	if name == "" {
		return stripQuotes(trailingComment.ReplaceAllString(s.values[key], ""))
	}
	value, ok := s.env(name)
	if !ok {
		s.fail(key, "the environment variable %s is not set: export it and convert again", name)
	}
	return stripQuotes(value)
}

// stripQuotes removes a matching pair of quotes. MaxScale has no escapes inside them.
func stripQuotes(value string) string {
	if n := len(value); n >= 2 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
		return value[1 : n-1]
	}
	return value
}

// literalPassword returns a password, and whether it may end in a comment: without quotes, # is part of it.
func (s *section) literalPassword(key string) (value string, doubtful bool) {
	value = s.values[key]
	bare := trailingComment.ReplaceAllString(value, "")
	if inner := stripQuotes(bare); inner != bare {
		return inner, false
	}
	return value, bare != value
}

// line is text for a key whose value cannot span lines. An indented setting below it, which may
// be the password, would otherwise be printed as part of the value.
func (s *section) line(key string) string {
	value, _, more := strings.Cut(s.text(key), "\n")
	if more {
		s.fail(key, indentedLine)
	} else if placeholder.MatchString(value) {
		s.fail(key, "the value is a placeholder: %s", placeholderRemedy)
	}
	return value
}

const placeholderRemedy = "convert the file that is generated from this template, or write $NAME and set substitute_variables=true"

const indentedLine = "the indented line below it continues its value: remove the indentation"

// template returns a value in Lockstep's syntax, in which a variable stays a reference.
func (s *section) template(key string) string {
	if name := s.variable(key); name != "" {
		return "${" + name + "}"
	}
	return strings.ReplaceAll(s.line(key), "$", "$$")
}

func (s *section) word(key string) string { return strings.ToLower(s.line(key)) }

func (s *section) list(key string) []string {
	var out []string
	seen := map[string]bool{}
	for item := range strings.SplitSeq(s.text(key), ",") {
		if item = strings.Trim(item, " \t\n\"'"); strings.Contains(item, "\n") || strings.Contains(item, "=") {
			s.fail(key, indentedLine)
		} else if item != "" && !seen[item] {
			out, seen[item] = append(out, item), true
		}
	}
	return out
}

// flag reports whether any of the keys is true.
func (s *section) flag(keys ...string) (on bool) {
	for _, key := range keys {
		value, valid := boolean(s.word(key))
		if !valid {
			s.fail(key, "%q is not a boolean: write true or false", s.word(key))
		}
		on = on || value
	}
	return on
}

func boolean(word string) (value, valid bool) {
	switch word {
	case "true", "yes", "on", "1", "required":
		return true, true
	case "false", "no", "off", "0", "disabled", "":
		return false, true
	}
	return false, false
}

// duration is zero for a missing key. A bare number has the unit that older releases give this key.
func (s *section) duration(key, unit string) time.Duration {
	value := s.line(key)
	if value == "" {
		return 0
	}
	if strings.Trim(value, "0123456789") == "" {
		value += unit
	}
	var d config.Duration
	if err := d.UnmarshalText([]byte(value)); err != nil {
		s.fail(key, "%v", err)
	}
	return time.Duration(d)
}

func (s *section) unused() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.values)), func(key string) bool { return s.used[key] })
}
