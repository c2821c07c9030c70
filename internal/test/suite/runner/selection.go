package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

// selection says which tests run. The zero value selects all.
type selection struct {
	dirs          []string            // directories, which may end in /...
	tests         map[string][]string // by directory, the only tests or subtests that run there
	done          map[string][]string // by directory, the tests that another stage runs
	pattern       *regexp.Regexp
	shard, shards uint32
}

// everyTest stands for all tests of a directory in a list.
const everyTest = "*"

// readList selects the tests of a file, in which a line has a directory and the names of tests.
func (s *selection) readList(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	s.tests = map[string][]string{}
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		dir, names := fields[0], fields[1:]
		if len(names) == 0 {
			return fmt.Errorf("the line %q needs a directory and the name of a test", dir)
		}
		s.dirs, s.tests[dir] = append(s.dirs, dir), append(s.tests[dir], names...)
	}
	return nil
}

// readDone leaves out the tests of a file like that of readList, besides those of earlier files.
func (s *selection) readDone(file string) error {
	var done selection
	if err := done.readList(file); err != nil {
		return err
	}
	for dir, names := range s.done {
		done.tests[dir] = append(done.tests[dir], names...)
	}
	s.done = done.tests
	return nil
}

func (s *selection) parseShard(text string) error {
	if _, err := fmt.Sscanf(text+"\n", "%d/%d\n", &s.shard, &s.shards); err != nil || s.shard < 1 || s.shard > s.shards {
		return errors.New("give a part and the number of parts, such as 1/4")
	}
	return nil
}

// packages returns the selected packages.
func (s *selection) packages(all []testPackage) ([]testPackage, error) {
	for _, dir := range s.dirs {
		if !slices.ContainsFunc(all, func(p testPackage) bool { return p.matches(dir) }) {
			return nil, fmt.Errorf("%s has no tests: name a directory such as integration or monitor/... instead", dir)
		}
	}
	return slices.DeleteFunc(all, func(p testPackage) bool {
		unnamed := len(s.dirs) > 0 && !slices.ContainsFunc(s.dirs, p.matches)
		return unnamed || slices.Contains(s.done[p.dir], everyTest)
	}), nil
}

func (p testPackage) matches(dir string) bool {
	if parent, ok := strings.CutSuffix(path.Clean(dir), "..."); ok {
		return strings.HasPrefix(p.dir+"/", parent)
	}
	return p.dir == path.Clean(dir)
}

// names returns the selected tests of a directory that has the given top-level tests.
func (s *selection) names(dir string, all []string) ([]string, error) {
	candidates, listed := s.tests[dir]
	if !listed || slices.Contains(candidates, everyTest) {
		candidates = all
	}
	var names []string
	for _, name := range candidates {
		if top, _, _ := strings.Cut(name, "/"); !slices.Contains(all, top) {
			return nil, fmt.Errorf("%s has no %s: update the list in internal/test/suite that names it", dir, top)
		}
		inShard := s.shards == 0 || crc32.ChecksumIEEE([]byte(name))%s.shards == s.shard-1
		if inShard && !slices.Contains(s.done[dir], name) && (s.pattern == nil || s.pattern.MatchString(name)) {
			names = append(names, name)
		}
	}
	return names, nil
}
