package presence

import "strconv"

// A daemon holds MARKER_cID_eN for each bit N of its Faults. They are read only together with the record,
// and a change gives the record a new revision, so they add nothing to a regular probe.

// Faults are what is wrong with a daemon itself.
type Faults uint8

// The bits of Faults.
const (
	HookFailed   Faults = 1 << iota // the last delivery to one of its hooks has failed
	ReloadFailed                    // it has refused its last reload
	Unheard                         // all its hooks that get alarms have failed

	faultBits = iota
)

// Has reports whether all bits of want are set.
func (f Faults) Has(want Faults) bool { return f&want == want }

func (d *Directory) faultLock(connection uint64, n int) string {
	return d.bitLockPrefix(connection) + "e" + strconv.Itoa(n) + "'"
}

// writeFaults returns the calls that change this monitor's locks.
func (d *Directory) writeFaults(f Faults) (calls []string) {
	for n := range faultBits {
		switch want, held := f.Has(1<<n), d.faults.Has(1<<n); {
		case want && !held:
			calls = append(calls, "GET_LOCK("+d.faultLock(d.session, n)+",0)")
		case held && !want:
			calls = append(calls, "RELEASE_LOCK("+d.faultLock(d.session, n)+")")
		}
	}
	d.faults = f
	return calls
}

// faultDigits is how many digits the last statement read about those locks.
func (e *entry) faultDigits() int {
	if e.asked < textStart {
		return 0
	}
	return faultBits
}

func (e *entry) readFaults(digits string) {
	if digits == "" {
		return
	}
	e.faults = 0
	for n, digit := range digits {
		if digit == '1' {
			e.faults |= 1 << n
		}
	}
}
