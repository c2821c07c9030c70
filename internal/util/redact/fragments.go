package redact

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// fragments holds every substring of one length of some secrets, so that a search takes the
// same time for any number of secrets. A shorter secret is held whole.
type fragments struct {
	length int
	set    map[string]bool
}

func newFragments(length int) fragments { return fragments{length, map[string]bool{}} }

func (f fragments) add(secret string) {
	for _, s := range spellings(secret) {
		n := min(f.length, len(s))
		for i := 0; i+n <= len(s); i++ {
			f.set[s[i:i+n]] = true
		}
	}
}

// mark hides the fragments in text. A short secret counts only as a whole word, or after the option -p.
func (f fragments) mark(text string, hidden []bool) {
	if len(f.set) == 0 {
		return
	}
	for i := range len(text) {
		if end := i + f.length; end <= len(text) && f.set[text[i:end]] {
			hide(hidden[i:end])
		}
		if insideWord(text, i) && !strings.HasSuffix(text[:i], "-p") {
			continue
		}
		for end := i + 1; end < i+f.length && end <= len(text); end++ {
			if !insideWord(text, end) && f.set[text[i:end]] {
				hide(hidden[i:end])
			}
		}
	}
}

// insideWord reports whether position i lies between two ASCII letters or digits.
func insideWord(text string, i int) bool {
	word := func(b byte) bool { return 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' }
	return i > 0 && i < len(text) && word(text[i-1]) && word(text[i])
}

var escapers = []*strings.Replacer{
	strings.NewReplacer(`\`, `\\`, `'`, `\'`, `"`, `\"`, "\x00", `\0`), // SQL, as clients write it
	strings.NewReplacer(`'`, `'\''`),                                   // a shell trace
}

// spellings returns the ways in which programs print a secret.
func spellings(secret string) []string {
	quoted := strconv.Quote(secret)
	encoded, _ := json.Marshal(secret) // a string always encodes
	out := []string{secret, quoted[1 : len(quoted)-1], string(encoded[1 : len(encoded)-1]), url.QueryEscape(secret), url.PathEscape(secret)}
	sent := sqlquote.String(secret) // SQL, as the monitor writes it
	out = append(out, sent[1:len(sent)-1])
	for _, e := range escapers {
		out = append(out, e.Replace(secret))
	}
	// A server prints what it cannot convert as \xNN or as a question mark.
	var hex strings.Builder
	for _, b := range []byte(secret) {
		if b < ' ' || b > '~' {
			fmt.Fprintf(&hex, `\x%02X`, b)
		} else {
			hex.WriteByte(b)
		}
	}
	return append(out, hex.String(), strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return '?'
		}
		return r
	}, secret))
}
