package sqlscript

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// line is a line of SQL without its trailing comment and delimiter. A string or block comment
// that contains line breaks stays within one line.
type line struct {
	number int
	indent int
	text   string
	// tokens are words in upper case and punctuation; quoted text is its opening quote.
	tokens []string
	// terminated is set if the delimiter follows; custom if DELIMITER chose that delimiter.
	terminated, custom bool
}

var (
	delimiterCommand = regexp.MustCompile(`(?i)^DELIMITER[ \t]+([^\s\w'"` + "`" + `]+)[ \t]*(\n|$)`)
	// activeComment matches the start of a comment that the server interprets, and its first word.
	activeComment = regexp.MustCompile(`^/\*(?:M?!\d*\s*(\w*)|\+)`)
)

// Tokens for a comment that the server interprets.
const (
	activeStatement = "/*!"
	activeClause    = "/*"
)

type lexer struct {
	rest      string
	number    int
	delimiter string
	lines     []line
}

// lex returns the lines that contain SQL.
func lex(text string) ([]line, error) {
	x := lexer{rest: strings.ReplaceAll(text, "\r\n", "\n"), number: 1, delimiter: ";"}
	for x.rest != "" {
		if err := x.line(); err != nil {
			return nil, err
		}
	}
	return x.lines, nil
}

func (x *lexer) skip(n int) {
	x.number += strings.Count(x.rest[:n], "\n")
	x.rest = x.rest[n:]
}

func (x *lexer) line() error {
	l := line{number: x.number, indent: leadingSpace(x.rest), custom: x.delimiter != ";"}
	x.skip(l.indent)
	if m := delimiterCommand.FindStringSubmatch(x.rest); m != nil {
		x.delimiter = m[1]
		x.skip(len(m[0]))
		return nil
	}
	start := x.rest
	for x.rest != "" && x.rest[0] != '\n' {
		if strings.HasPrefix(x.rest, x.delimiter) {
			x.skip(len(x.delimiter))
			if l.terminated = true; l.custom || len(l.tokens) == 0 {
				break
			}
			continue
		}
		token, n, err := x.token(len(x.rest) == len(start))
		if err != nil {
			return err
		}
		if x.skip(n); token == "" {
			continue
		}
		if l.terminated { // the server itself splits statements that share a line
			l.tokens, l.terminated = append(l.tokens, ";"), false
		}
		l.tokens, l.text = append(l.tokens, token), start[:len(start)-len(x.rest)]
	}
	if strings.HasPrefix(x.rest, "\n") {
		x.skip(1)
	}
	switch {
	case len(l.tokens) > 0:
		x.lines = append(x.lines, l)
	case l.terminated && len(x.lines) > 0:
		x.lines[len(x.lines)-1].terminated = true
	}
	return nil
}

// token returns the next token and its length in bytes. The token is empty for white space and comments.
func (x *lexer) token(startsLine bool) (token string, n int, err error) {
	s := x.rest
	switch {
	case leadingSpace(s) > 0:
		return "", leadingSpace(s), nil
	case s[0] == '#', strings.HasPrefix(s, "--") && (startsLine || len(s) == 2 || s[2] <= ' '):
		comment, _, _ := strings.Cut(s, "\n")
		return "", len(comment), nil
	case strings.HasPrefix(s, "/*"):
		body, _, closed := strings.Cut(s[2:], "*/")
		if !closed {
			return "", 0, fmt.Errorf("line %d: unterminated comment: close it with */", x.number)
		}
		if m := activeComment.FindStringSubmatch(s); m != nil {
			token = activeClause
			if verbs[strings.ToUpper(m[1])] {
				token = activeStatement
			}
		}
		return token, len(body) + len("/**/"), nil
	case s[0] == '\'', s[0] == '"', s[0] == '`':
		if n = quotedLength(s); n == 0 {
			return "", 0, fmt.Errorf("line %d: unterminated quote: close it with %c", x.number, s[0])
		}
		return s[:1], n, nil
	}
	for n < len(s) && isWordByte(s[n]) && !strings.HasPrefix(s[n:], x.delimiter) {
		if n++; strings.HasPrefix(s[n:], "@") {
			break
		}
	}
	n = max(n, 1)
	return strings.ToUpper(s[:n]), n, nil
}

// quotedLength returns the length of the quoted text that s starts with, or 0 if it has no end.
func quotedLength(s string) int {
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == s[0]:
			return i + 1
		case s[i] == '\\' && s[0] != '`':
			i++
		}
	}
	return 0
}

func leadingSpace(s string) int {
	return len(s) - len(strings.TrimLeftFunc(s, func(r rune) bool { return r != '\n' && unicode.IsSpace(r) }))
}

// isWordByte includes @ and the dot, so that @set and t.from are not taken for keywords.
func isWordByte(c byte) bool {
	return c >= utf8.RuneSelf || unicode.IsLetter(rune(c)) || strings.IndexByte("0123456789_$@.", c) >= 0
}
