package suite

import (
	"fmt"
	"runtime"
	"testing"
	"time"
)

// Condition is checked repeatedly. An assertion that fails on its t ends only that check,
// so a condition may query a server that is briefly unavailable.
type Condition func(t testing.TB) bool

// answerLimit is how long a poll waits beyond its own time for a check to give an answer.
const answerLimit = time.Minute

// Eventually checks a condition every tick until it is true. After limit, the test fails with the last check's error.
// The message is a format and its arguments.
func Eventually(t testing.TB, condition Condition, limit, tick time.Duration, message ...any) {
	t.Helper()
	for end := time.Now().Add(limit); ; time.Sleep(tick) {
		holds, failure := check(t, condition, limit+answerLimit)
		if holds {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s\n%s", limit, describe(message), failure)
		}
	}
}

// Never checks a condition every tick for a period, and fails the test if it is true.
// A check that fails proves nothing, so the period lasts until a check has succeeded at its end.
func Never(t testing.TB, condition Condition, period, tick time.Duration, message ...any) {
	t.Helper()
	for end := time.Now().Add(period); ; time.Sleep(tick) {
		switch holds, failure := check(t, condition, period+answerLimit); {
		case holds:
			t.Fatalf("the condition became true: %s", describe(message))
		case failure == "" && !time.Now().Before(end):
			return
		case time.Since(end) >= answerLimit:
			t.Fatalf("the condition could not be checked: %s\n%s", describe(message), failure)
		}
	}
}

// check runs a condition once, in a goroutine that a failed assertion can end.
func check(t testing.TB, condition Condition, limit time.Duration) (holds bool, failure string) {
	t.Helper()
	a := &attempt{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		a.holds = condition(a)
		a.finished = true
	}()
	select {
	case <-done:
	case <-time.After(limit):
		return false, "the last check did not return"
	}
	if a.violated {
		t.Fatal(a.failure)
	}
	if !a.finished && a.failure == "" {
		t.Fatal("the condition has ended the test: its assertions must use its own t")
	}
	return a.holds && a.failure == "", a.failure
}

func describe(message []any) string {
	if len(message) > 1 {
		if format, ok := message[0].(string); ok {
			return fmt.Sprintf(format, message[1:]...)
		}
	}
	return fmt.Sprint(message...)
}

// attempt is the test as one check sees it. It collects failures instead of reporting them.
type attempt struct {
	testing.TB
	holds, finished bool
	failure         string
	violated        bool // an assertion has failed through Safety
}

// Fail implements [testing.TB].
func (a *attempt) Fail() { a.Error("the check failed") }

// FailNow implements [testing.TB].
func (a *attempt) FailNow() { a.Fatal("the check failed") }

// Error implements [testing.TB].
func (a *attempt) Error(args ...any) { a.failure += fmt.Sprintln(args...) }

// Errorf implements [testing.TB].
func (a *attempt) Errorf(format string, args ...any) { a.Error(fmt.Sprintf(format, args...)) }

// Fatal implements [testing.TB].
func (a *attempt) Fatal(args ...any) { a.Error(args...); runtime.Goexit() }

// Fatalf implements [testing.TB].
func (a *attempt) Fatalf(format string, args ...any) { a.Fatal(fmt.Sprintf(format, args...)) }
