// Package redact removes secrets from text that comes from outside the process: errors of
// servers and stores, replication status, and the output of commands. Apply it where such text
// enters, before it is shortened. Controls and EscapeControls apply where it leaves for a terminal.
//
// Secrets are registered for the whole process, because a command can print the secret of any
// cluster. They are never forgotten: an old password can still be valid somewhere.
package redact

import (
	"slices"
	"strings"
	"sync"
)

// Mask replaces a secret.
const Mask = "********"

const (
	// textFragment is the shortest part of a secret that is recognized in arbitrary text. Shorter parts occur
	// in ordinary words, and masking those would reveal them.
	textFragment = 8
	// minFragment is the same for text that is known to quote a statement, and the shortest registered secret.
	minFragment = 4
)

var registry = struct {
	sync.RWMutex
	fragments
}{fragments: newFragments(textFragment)}

// Register adds secrets that Text, Head, Tail and Error remove.
func Register(secrets ...string) {
	registry.Lock()
	defer registry.Unlock()
	for _, s := range secrets {
		if len(s) >= minFragment {
			registry.add(s)
		}
	}
}

// Text masks registered secrets, also when escaped or truncated, and passwords in SQL.
func Text(text string) string { return render(text, find(text)) }

// Head is Text for the first n bytes. A secret that crosses the cut is masked too.
func Head(text string, n int) string {
	n = min(n, len(text))
	return render(text[:n], find(text)[:n])
}

// Tail is Text for the last n bytes.
func Tail(text string, n int) string {
	from := max(len(text)-n, 0)
	return render(text[from:], find(text)[from:])
}

// Error returns err with Text applied to its message. errors.Is and errors.As see the original.
func Error(err error) error {
	if err == nil {
		return nil
	}
	if text := Text(err.Error()); text != err.Error() {
		return &maskedError{text, err}
	}
	return err
}

type maskedError struct {
	text  string
	cause error
}

func (e *maskedError) Error() string { return e.text }
func (e *maskedError) Unwrap() error { return e.cause }

// find reports for each byte of text whether it belongs to a secret.
func find(text string) []bool {
	hidden := make([]bool, len(text))
	markPasswords(text, hidden)
	registry.RLock()
	defer registry.RUnlock()
	registry.mark(text, hidden)
	return hidden
}

func hide(span []bool) {
	for i := range span {
		span[i] = true
	}
}

// render replaces each run of hidden bytes by one Mask.
func render(text string, hidden []bool) string {
	if !slices.Contains(hidden, true) {
		return text
	}
	var b strings.Builder
	for i := range len(text) {
		switch {
		case !hidden[i]:
			b.WriteByte(text[i])
		case i == 0 || !hidden[i-1]:
			b.WriteString(Mask)
		}
	}
	return b.String()
}
