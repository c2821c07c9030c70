package sqldriver

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// startup makes a mistake in the setup fail at once, where the router would wait for a primary.
// Once a primary has been found, it stays out of the way.
type startup struct {
	looked chan struct{} // closed by the first report
	once   sync.Once

	asked     chan struct{} // closed by the first check
	askedOnce sync.Once
	// caller has the values of the context of the first check.
	caller context.Context

	// logIn, if set, replaces the reports: a single server is found by the first login that succeeds.
	logIn func(context.Context) error

	mu      sync.Mutex
	found   bool
	mistake error
}

func newStartup() *startup { return &startup{looked: make(chan struct{}), asked: make(chan struct{})} }

// note replaces the current mistake; nil means that none is known.
func (s *startup) note(mistake error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mistake = mistake
}

// report is note for a source that has reached its first verdict.
func (s *startup) report(mistake error) {
	s.note(mistake)
	s.once.Do(func() { close(s.looked) })
}

// observe notes a view on its way to the router.
func (s *startup) observe(v routing.View) {
	if v.Primary == "" {
		return
	}
	s.mu.Lock()
	s.found = true
	s.mu.Unlock()
	s.report(nil)
}

// over reports whether a primary has been found.
func (s *startup) over() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.found
}

// check waits for the first report, and returns the current mistake.
func (s *startup) check(ctx context.Context) error {
	s.askedOnce.Do(func() {
		s.caller = context.WithoutCancel(ctx)
		close(s.asked)
	})
	if s.logIn != nil {
		return s.checkLogin(ctx)
	}
	select {
	case <-s.looked:
	case <-ctx.Done():
		return fmt.Errorf("lockstep: %w", ctx.Err())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.found || s.mistake == nil {
		return nil
	}
	if plain, ok := errors.AsType[plainError](s.mistake); ok {
		return plain.err
	}
	return fmt.Errorf("lockstep: %w: %w", routing.ErrNoPrimary, s.mistake)
}

func (s *startup) checkLogin(ctx context.Context) error {
	select {
	case <-s.looked:
		return nil
	default:
	}
	err := s.logIn(ctx)
	if err == nil {
		s.report(nil)
	}
	return err
}

// plainError is a mistake that the application gets without the driver's own words, as from go-sql-driver.
type plainError struct{ err error }

func (e plainError) Error() string { return e.err.Error() }
