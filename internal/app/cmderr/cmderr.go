// Package cmderr owns the kinds of error from which lockstepctl takes its exit code. The command and the procedures that
// it calls both mark their errors with them.
package cmderr

import (
	"errors"
	"fmt"
)

var (
	// ErrUsage marks a wrong command line.
	ErrUsage = errors.New("usage")
	// ErrNoPrimary marks a cluster without a primary.
	ErrNoPrimary = errors.New("no primary")
	// ErrRefused marks a command that was not accepted.
	ErrRefused = errors.New("refused")
)

type marked struct {
	mark error
	text string
}

func (m marked) Error() string { return m.text }

// Is matches the mark, and whatever the mark wraps.
func (m marked) Is(target error) bool { return errors.Is(m.mark, target) }

// Mark returns an error with a mark that errors.Is finds, and that does not show in its text.
func Mark(mark error, text string) error { return marked{mark, text} }

// Usagef formats an error that is marked with ErrUsage.
func Usagef(format string, args ...any) error { return Mark(ErrUsage, fmt.Sprintf(format, args...)) }

// Refusef formats an error that is marked with ErrRefused.
func Refusef(format string, args ...any) error { return Mark(ErrRefused, fmt.Sprintf(format, args...)) }
