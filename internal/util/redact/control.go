package redact

import (
	"fmt"
	"strings"
	"unicode"
)

func lineBreak(r rune) bool { return r == '\n' || r == '\u2028' || r == '\u2029' }

// control reports whether a character steers a terminal, reorders a line or is forbidden in YAML.
func control(r rune) bool {
	return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || lineBreak(r) || r == '\ufeff' || r == '\ufffe' || r == '\uffff'
}

// Controls makes text from outside safe to print as part of one line.
func Controls(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\t' || lineBreak(r):
			return ' '
		case control(r):
			return '?'
		}
		return r
	}, text)
}

// EscapeControls writes the control characters that JSON and YAML encoders let through as \uXXXX.
// They must be inside double quotes, where this keeps the document's meaning.
func EscapeControls(document string) string {
	var b strings.Builder
	for _, r := range document {
		if r > '~' && control(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
