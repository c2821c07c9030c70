package redact

import (
	"regexp"
	"strings"
)

// gap matches what may separate two tokens: white space, a comment, or an end of a comment that the server executes.
const gap = `(?:\s|/\*M?!\d*|\*/|/\*(?:[^*]|\*+[^*/])*\*+/|(?:--\s|#)[^\n]*\n)`

// passwordLiteral matches a password or its hash in SQL; ~ stands for a gap. The closing quote may have been cut off.
var passwordLiteral = regexp.MustCompile(strings.ReplaceAll(`(?is)(?:PASSWORD(?:~+FOR~+(?:[^=\s]|~)+)?~*[=(]`+
	`|IDENTIFIED~+(?:(?:WITH|VIA)~+\S+?~+)?(?:BY|AS|USING)(?:~+PASSWORD)?|\bOR~+\w+~+USING|\bREPLACE)`+
	`~*(?:_\w+~*|[NX])?('(?:[^'\\]|\\.?|'')*|"(?:[^"\\]|\\.?|"")*)`, "~", gap))

var unescape = strings.NewReplacer(`\\`, `\`, `''`, `'`, `\'`, `'`, `\"`, `"`, `\0`, "\x00")

// passwords returns the start and end of each password in text, without its quotes.
func passwords(text string) (spans [][2]int) {
	if upper := strings.ToUpper(text); !strings.Contains(upper, "PASSWORD") && !strings.Contains(upper, "IDENTIFIED") {
		return nil // much faster than the expression
	}
	for _, m := range passwordLiteral.FindAllStringSubmatchIndex(text, -1) {
		spans = append(spans, [2]int{m[2] + 1, m[3]})
	}
	return spans
}

func markPasswords(text string, hidden []bool) {
	for _, p := range passwords(text) {
		hide(hidden[p[0]:p[1]])
	}
}

// SQL masks the passwords in statements and changes nothing else, so the result can still be parsed.
func SQL(statements string) string {
	hidden := make([]bool, len(statements))
	markPasswords(statements, hidden)
	return render(statements, hidden)
}

// Reply is Text for a server's error message about statements. Between the quotes of the message it also masks
// short parts of the passwords in those statements, registered or not.
func Reply(statements, message string) string {
	hidden := find(message)
	if from, to := strings.Index(message, " '"), strings.LastIndex(message, "'"); from >= 0 {
		sent := newFragments(minFragment)
		for _, p := range passwords(statements) {
			sent.add(unescape.Replace(statements[p[0]:p[1]]))
		}
		if to == from+1 { // the message itself was truncated
			to = len(message)
		}
		sent.mark(message[from:to], hidden[from:to])
	}
	return render(message, hidden)
}
