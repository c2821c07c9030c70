package presence

import (
	"math/bits"
	"strconv"
)

// A monitor that reads the row "alone" before it promotes or opens a server holds MARKER_cID_a. Versions up to 0.10.0 neither
// hold nor read that lock. It is taken before the record is written and never changes, so it is read only together with the record.

func (d *Directory) aloneLock(connection uint64) string { return d.bitLockPrefix(connection) + "a'" }

// writeAlone returns the call that takes this monitor's lock, once.
func (d *Directory) writeAlone(reads bool) []string {
	if !reads || d.readsAlone {
		return nil
	}
	d.readsAlone = true
	return []string{"GET_LOCK(" + d.aloneLock(d.session) + ",0)"}
}

// aloneDigits is how many digits the last statement read about that lock.
func (e *entry) aloneDigits() int {
	if e.asked < textStart {
		return 0
	}
	return 1
}

// IgnoresAlone reports whether the monitor can promote a server, and would do so without reading the row "alone".
func (a Announcement) IgnoresAlone() bool { return a.Flags.Has(Operates) && !a.ReadsAlone }

// IgnoresAlone is the method of that name as an SQL condition on the process list, for a reader without a Directory.
func IgnoresAlone(marker string) string {
	holds := func(suffix string) string {
		return "(IS_USED_LOCK(CONCAT('" + marker + "_c',ID,'_" + suffix + "'))<=>ID)"
	}
	return "(" + holds(strconv.Itoa(bits.TrailingZeros8(uint8(Operates)))) + " AND NOT " + holds("a") + ")"
}
