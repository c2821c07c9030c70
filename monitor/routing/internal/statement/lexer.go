package statement

import "strings"

type tokenKind uint8

const (
	end            tokenKind = iota
	word                     // keyword, unquoted identifier or number
	quoted                   // string or quoted identifier
	systemVariable           // text is the name, without @@ and scope
	symbol
	// ambiguous is text that is unterminated, or whose meaning depends on the server's version or
	// sql_mode. Nothing after it is read.
	ambiguous
)

type token struct {
	kind tokenKind
	text string
}

// is reports whether the token is the given keyword or symbol.
func (t token) is(text string) bool {
	return (t.kind == word || t.kind == symbol) && len(t.text) == len(text) && strings.EqualFold(t.text, text)
}

// lexer splits SQL into tokens and collects the hints in the comments between them.
type lexer struct {
	rest string
	hint Target
}

func (l *lexer) next() token {
	for l.rest != "" {
		switch s, c := l.rest, l.rest[0]; {
		case c <= ' ':
			l.rest = s[1:]
		case isWordByte(c):
			return l.take(word, wordLength(s))
		case c == '\'' || c == '"' || c == '`':
			return l.quoted(c)
		case startsLineComment(s):
			_, l.rest, _ = strings.Cut(s, "\n")
		case strings.HasPrefix(s, "/*"):
			body, rest, closed := strings.Cut(s[2:], "*/")
			if executable := strings.HasPrefix(body, "!") || strings.HasPrefix(body, "M!"); executable || !closed {
				return l.take(ambiguous, len(s))
			}
			l.rest, l.hint = rest, max(l.hint, parseHint(body))
		case strings.HasPrefix(s, "@@"):
			l.rest = s[2:]
			if scope := wordLength(l.rest); strings.HasPrefix(l.rest[scope:], ".") {
				l.rest = l.rest[scope+1:]
			}
			return l.take(systemVariable, wordLength(l.rest))
		default:
			return l.take(symbol, 1)
		}
	}
	return token{}
}

// verb returns the word that follows any opening parentheses, or the zero token.
func (l *lexer) verb() token {
	t := l.next()
	for t.is("(") {
		t = l.next()
	}
	if t.kind != word {
		return token{}
	}
	return t
}

func (l *lexer) take(kind tokenKind, n int) token {
	t := token{kind, l.rest[:n]}
	l.rest = l.rest[n:]
	return t
}

// quoted reads up to the closing quote. A doubled quote yields two tokens, which classify alike.
func (l *lexer) quoted(quote byte) token {
	n := strings.IndexByte(l.rest[1:], quote)
	if n < 0 {
		return l.take(ambiguous, len(l.rest))
	}
	// Whether a backslash escapes the quote depends on NO_BACKSLASH_ESCAPES and ANSI_QUOTES.
	if backslashes := n - len(strings.TrimRight(l.rest[1:1+n], `\`)); quote != '`' && backslashes%2 == 1 {
		return l.take(ambiguous, len(l.rest))
	}
	return l.take(quoted, n+2)
}

// startsLineComment requires white space after "--": 1--1 is a subtraction.
func startsLineComment(s string) bool {
	return s[0] == '#' || strings.HasPrefix(s, "--") && (len(s) == 2 || s[2] <= ' ')
}

func isWordByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '_' || c == '$' || c >= 0x80
}

func wordLength(s string) int {
	n := 0
	for n < len(s) && isWordByte(s[n]) {
		n++
	}
	return n
}
