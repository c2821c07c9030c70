package statetable

import (
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// ASCII escapes all other characters in a JSON document. The table has the server's default character set, which
// may be latin1, and would store them as question marks.
func ASCII(document []byte) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(string(document))) {
		if unit < utf8.RuneSelf {
			b.WriteByte(byte(unit))
		} else {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return b.String()
}
