package maxscale

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// Limits; docs/reference/configuration.md#limits lists them.
// Included settings and custom options are copied to every section that uses them.
const (
	maxSize          = 1 << 20
	maxLines         = 20_000
	maxIncluded      = 1 << 20
	maxCustomOptions = 4 << 10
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

var (
	headerLine  = regexp.MustCompile(`^\[([^\]]{1,256})\]`)
	settingLine = regexp.MustCompile(`^([@\w.-]+)\s*=`)
)

// parse returns the sections that have settings. Its errors quote no line, which may hold a password.
func parse(text string) ([]*section, error) {
	lines := strings.Split(text, "\n")
	if len(lines) > maxLines {
		return nil, fmt.Errorf("the file has more than %d lines", maxLines)
	}
	for i, raw := range lines {
		if line := strings.TrimSpace(raw); strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";") {
			lines[i] = ""
		}
	}
	sections := []*section{newSection("")}
	for i := 0; i < len(lines); i++ {
		line, s := strings.TrimSpace(lines[i]), sections[len(sections)-1]
		if line == "" {
			continue
		}
		if m := headerLine.FindStringSubmatch(line); m != nil {
			sections = append(sections, newSection(strings.TrimSpace(m[1])))
			continue
		}
		m := settingLine.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf("line %d is neither [section] nor key=value: correct it, or check that this is a maxscale.cnf", i+1)
		}
		more := continuation(lines[i+1:], indentation(lines[i]))
		key, value := strings.ToLower(m[1]), joinLines(line[len(m[0]):], more)
		if s.has(key) && s.values[key] != value {
			return nil, fmt.Errorf("[%s] sets %s twice: keep one", s.name, key)
		}
		s.values[key] = value
		i += len(more)
	}
	return slices.DeleteFunc(sections, func(s *section) bool { return len(s.values) == 0 }), nil
}

func indentation(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// continuation returns the leading lines that are blank, or indented more than their key.
func continuation(lines []string, keyIndent int) []string {
	for i, raw := range lines {
		if line := strings.TrimSpace(raw); line != "" && (indentation(raw) <= keyIndent || headerLine.MatchString(line)) {
			return lines[:i]
		}
	}
	return lines
}

func joinLines(first string, more []string) string {
	parts := []string{first}
	for _, line := range more {
		if line = strings.TrimSpace(line); line != "" {
			parts = append(parts, line)
		}
	}
	return strings.TrimSpace(strings.Join(parts, "\n"))
}

// include copies the settings of the @include sections that s does not set itself, and takes their size from the budget.
func (s *section) include(byName map[string]*section, budget *int) {
	merged := map[string]string{}
	for _, name := range s.list("@include") {
		other := byName[objectName(name)]
		if other == nil || other.kind != "include" {
			s.fail("@include", "there is no section [%s] with type=include", name)
			return
		}
		for key, value := range other.values {
			if *budget -= len(key) + len(value); *budget < 0 {
				return
			}
			merged[key] = value
		}
	}
	maps.Copy(merged, s.values)
	s.values = merged
}

var notInName = regexp.MustCompile(`[^\w.-]+`)

// objectName turns a section name, which may contain spaces, into the name of a cluster or server.
func objectName(section string) string {
	return strings.TrimLeft(notInName.ReplaceAllString(section, "-"), "_.-")
}
