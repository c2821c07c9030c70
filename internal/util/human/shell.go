package human

import (
	"regexp"
	"strings"
)

var plain = regexp.MustCompile(`^[\w./:-]+$`)

// ShellWord returns text as one word of a POSIX shell, with quotes only if it needs them.
func ShellWord(text string) string {
	if plain.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
