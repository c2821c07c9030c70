package maxscale

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"strings"

	"gopkg.in/ini.v1"

	"github.com/lockstep-ha/lockstep/internal/textfile"
)

// Limits of one file. The INI library takes quadratic time in the number of sections and keys.
const (
	maxSize  = 1 << 20
	maxLines = 20_000
)

// readAll reads a file and, as MaxScale does, the .cnf files below the directory FILE.d.
func readAll(path string) ([]*section, error) {
	paths := []string{path}
	err := filepath.WalkDir(path+".d/", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && strings.HasPrefix(e.Name(), "."):
			return fs.SkipDir
		case !e.IsDir() && filepath.Ext(name) == ".cnf":
			paths = append(paths, name)
		}
		return nil
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []*section
	for _, path := range paths {
		text, _, err := textfile.Read(path, maxSize)
		if err != nil {
			return nil, err
		}
		sections, err := parse(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all = append(all, sections...)
	}
	return all, nil
}

// guard precedes each value while the library reads it. The library would take a leading
// backtick or quote for syntax; to MaxScale it is part of the password.
const guard = "="

var (
	headerLine  = regexp.MustCompile(`^\[[^\]]+\]`)
	settingLine = regexp.MustCompile(`^[@\w.-]+\s*=`)
)

// normalize removes comments and indentation, except that of continuation lines. It also finds
// syntax errors, because the library's messages quote the line, which may hold a password.
func normalize(text string) (string, error) {
	lines := strings.Split(text, "\n")
	if len(lines) > maxLines {
		return "", fmt.Errorf("the file has more than %d lines", maxLines)
	}
	var out []string
	keyIndent := -1
	for i, raw := range lines {
		line := strings.TrimSpace(raw)
		indent := len(raw) - len(strings.TrimLeft(raw, " \t"))
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
			continue
		case headerLine.MatchString(line):
			line, keyIndent = headerLine.FindString(line), -1
		case keyIndent >= 0 && indent > keyIndent:
			line = " " + line
		case settingLine.MatchString(line):
			line, keyIndent = strings.Replace(line, "=", "="+guard, 1), indent
		default:
			return "", fmt.Errorf("line %d is neither [section] nor key=value: correct it, or check that this is a maxscale.cnf", i+1)
		}
		out = append(out, line)
	}
	return strings.Join(out, "\n"), nil
}

func parse(text string) ([]*section, error) {
	text, err := normalize(text)
	if err != nil {
		return nil, err
	}
	file, err := ini.LoadSources(ini.LoadOptions{
		InsensitiveKeys: true, IgnoreContinuation: true, IgnoreInlineComment: true, KeyValueDelimiters: "=",
		AllowPythonMultilineValues: true, AllowNonUniqueSections: true, AllowShadows: true, ReaderBufferSize: len(text),
	}, []byte(text))
	if err != nil {
		return nil, errors.New("this is not an INI file: check that it is a maxscale.cnf")
	}
	var out []*section
	for _, from := range file.Sections() {
		s := &section{name: strings.TrimSpace(from.Name()), values: map[string]string{}, used: map[string]bool{}}
		for _, k := range from.Keys() {
			if len(k.ValueWithShadows()) > 1 {
				return nil, fmt.Errorf("[%s] sets %s twice: keep one", s.name, k.Name())
			}
			s.values[k.Name()] = strings.TrimSpace(strings.TrimPrefix(k.Value(), guard))
		}
		if len(s.values) > 0 {
			out = append(out, s)
		}
	}
	return out, nil
}

// include copies the settings of the @include sections that s does not set itself.
func (s *section) include(byName map[string]*section) {
	merged := map[string]string{}
	for _, name := range s.list("@include") {
		other := byName[objectName(name)]
		if other == nil || other.word("type") != "include" {
			s.fail("@include", "there is no section [%s] with type=include", name)
			return
		}
		maps.Copy(merged, other.values)
	}
	maps.Copy(merged, s.values)
	s.values = merged
}

var notInName = regexp.MustCompile(`[^\w.-]+`)

// objectName turns a section name, which may contain spaces, into the name of a cluster or server.
func objectName(section string) string {
	return strings.TrimLeft(notInName.ReplaceAllString(section, "-"), "_.-")
}
