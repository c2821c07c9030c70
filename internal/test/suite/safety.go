package suite

import "testing"

// SafetyViolation is in the output of a test that has failed through [Safety].
const SafetyViolation = "SAFETY VIOLATION"

// Safety marks an assertion that no row is lost or differs, or that only one server or monitor can write.
// A test that fails such an assertion is never repeated, because a busy machine is no excuse.
//
//	require.Empty(suite.Safety(t), lost)
//
// In the condition of [Eventually] or [Never], a marked assertion fails the test at once.
func Safety(t testing.TB) testing.TB { return safety{t} }

type safety struct{ testing.TB }

// violated writes the mark, and returns the test that must fail.
func (s safety) violated() testing.TB {
	s.Helper()
	for t := s.TB; ; {
		switch wrapper := t.(type) {
		case safety:
			t = wrapper.TB
		case *attempt:
			wrapper.violated = true
			t = wrapper.TB
		default:
			t.Log(SafetyViolation)
			return s.TB
		}
	}
}

// Fail implements [testing.TB].
func (s safety) Fail() { s.Helper(); s.violated().Fail() }

// FailNow implements [testing.TB].
func (s safety) FailNow() { s.Helper(); s.violated().FailNow() }

// Error implements [testing.TB].
func (s safety) Error(args ...any) { s.Helper(); s.violated().Error(args...) }

// Errorf implements [testing.TB].
func (s safety) Errorf(format string, args ...any) { s.Helper(); s.violated().Errorf(format, args...) }

// Fatal implements [testing.TB].
func (s safety) Fatal(args ...any) { s.Helper(); s.violated().Fatal(args...) }

// Fatalf implements [testing.TB].
func (s safety) Fatalf(format string, args ...any) { s.Helper(); s.violated().Fatalf(format, args...) }
