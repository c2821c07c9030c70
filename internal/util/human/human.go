package human

import (
	"strings"
	"time"
)

// Duration rounds to about two digits, and leaves out units that are zero: 480ms, 4.4s, 42s, 2m, 1h5m.
func Duration(d time.Duration) string {
	unit := time.Minute
	switch size := d.Abs(); {
	case size < 100*time.Millisecond:
		unit = time.Millisecond
	case size < time.Second:
		unit = 10 * time.Millisecond
	case size < 10*time.Second:
		unit = 100 * time.Millisecond
	case size < 10*time.Minute:
		unit = time.Second
	}
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.Round(unit).String())
}

// List joins words with commas, and the last two with a conjunction: "a, b or c".
func List(words []string, conjunction string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " " + conjunction + " " + words[last]
}
