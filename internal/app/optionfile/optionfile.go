// Package optionfile reads the client options of a MariaDB or MySQL option file, such as ~/.my.cnf.
// Its errors quote no line, which may hold a password.
package optionfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// Limits; docs/reference/configuration.md#limits lists them.
const (
	MaxSize     = 1 << 20
	maxFiles    = 100
	maxIncluded = 4 << 20
)

// groups are those that the mariadb and mysql clients read.
var groups = []string{"client", "client-server", "client-mariadb", "mariadb-client", "mysql"}

// Option is the last setting of one name.
type Option struct {
	Value string
	// Bare is true for a name without an equals sign.
	Bare bool
}

// Options are by name: in lower case, with - for _ and without loose-. Abbreviations such as pass are written out.
type Options map[string]Option

// Parse reads the text of a file, and the files that it includes. The path is for messages.
func Parse(path, text string) (Options, error) {
	p := parser{options: Options{}}
	if info, err := os.Stat(path); err == nil {
		p.open = append(p.open, info)
	}
	return p.options, p.parse(path, text)
}

// CheckMode refuses a file that the mariadb client ignores, because anyone could redirect the login.
func CheckMode(path string, info os.FileInfo) error {
	if info.Mode().IsRegular() && info.Mode().Perm()&0o002 != 0 {
		return fmt.Errorf("any user can write to %s: chmod 600 %s", path, human.ShellWord(path))
	}
	return nil
}

type parser struct {
	options Options
	// open are the files whose reading has begun and not ended.
	open []os.FileInfo
	// files and bytes count what was included.
	files, bytes int
}

var (
	header    = regexp.MustCompile(`^\[([^\]]*)\]`)
	directive = regexp.MustCompile(`^!\s*(include|includedir)\s+(.+)`)
	name      = regexp.MustCompile(`^[\w.-]+$`)
)

func (p *parser) parse(path, text string) error {
	inGroup, wanted := false, false
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSpace(line)
		var err error
		switch m := header.FindStringSubmatch(line); {
		case line == "" || line[0] == '#' || line[0] == ';':
		case line[0] == '!':
			err = p.include(line)
		case m != nil:
			inGroup, wanted = true, slices.Contains(groups, strings.ToLower(strings.TrimSpace(m[1])))
		case !inGroup || line[0] == '[':
			err = errors.New("a group such as [client] is expected")
		case wanted:
			err = p.option(line)
		}
		if err != nil {
			return fmt.Errorf("%s:%d: %w", path, number, err)
		}
	}
	return nil
}

func (p *parser) option(line string) error {
	key, value, hasValue := strings.Cut(withoutComment(line), "=")
	if key = strings.TrimSpace(key); !name.MatchString(key) {
		return errors.New("name=value is expected")
	}
	key = fullName(strings.TrimPrefix(strings.ReplaceAll(strings.ToLower(key), "_", "-"), "loose-"))
	value = strings.TrimSpace(value)
	if n := len(value); n >= 2 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
		value = value[1 : n-1]
	}
	p.options[key] = Option{Value: unescape.Replace(value), Bare: !hasValue}
	return nil
}

// shortest maps the options of a login to the shortest prefixes that the mariadb client accepts for them.
var shortest = map[string]string{"user": "us", "password": "pas", "host": "ho", "port": "po", "socket": "so"}

func fullName(key string) string {
	for full, short := range shortest {
		if strings.HasPrefix(full, key) && strings.HasPrefix(key, short) {
			return full
		}
	}
	return key
}

// unescape leaves any other backslash in place, as the clients do.
var unescape = strings.NewReplacer(`\n`, "\n", `\t`, "\t", `\r`, "\r", `\b`, "\b", `\s`, " ", `\"`, `"`, `\'`, `'`, `\\`, `\`)

// withoutComment cuts a line at the first # outside quotes.
func withoutComment(line string) string {
	var quote byte
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case quote == 0 && c == '#':
			return line[:i]
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote != 0 && c == '\\':
			i++
		case c == quote:
			quote = 0
		}
	}
	return line
}

func (p *parser) include(line string) error {
	m := directive.FindStringSubmatch(line)
	if m == nil {
		return errors.New("!include FILE or !includedir DIRECTORY is expected")
	}
	if m[1] == "include" {
		return p.file(m[2])
	}
	entries, err := os.ReadDir(m[2])
	for _, e := range entries {
		if err == nil && filepath.Ext(e.Name()) == ".cnf" {
			err = p.file(filepath.Join(m[2], e.Name()))
		}
	}
	return err
}

// file skips a file that does not exist, as the clients do.
func (p *parser) file(path string) error {
	text, info, err := textfile.Read(path, MaxSize)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = CheckMode(path, info)
	}
	p.files, p.bytes = p.files+1, p.bytes+len(text)
	switch {
	case err != nil:
		return err
	case slices.ContainsFunc(p.open, func(o os.FileInfo) bool { return os.SameFile(o, info) }):
		return fmt.Errorf("%s includes itself: remove this line", path)
	case p.files > maxFiles:
		return fmt.Errorf("more than %d files are included", maxFiles)
	case p.bytes > maxIncluded:
		return fmt.Errorf("the included files have more than %d bytes in total", maxIncluded)
	}
	p.open = append(p.open, info)
	defer func() { p.open = p.open[:len(p.open)-1] }()
	return p.parse(path, text)
}
