package presence

import (
	"math/bits"
	"strconv"
	"strings"
)

// SettingsExpression yields what a monitor's connection announces about its server, for ParseSettings. It is for a reader that
// has no Directory, or cannot wait for one. The last digit shows that the connection has not ended while the others were read.
func SettingsExpression(marker, serverLock string, connection uint64) string {
	id := strconv.FormatUint(connection, 10)
	held := func(n int) string {
		return "IS_USED_LOCK('" + marker + "_c" + id + "_" + strconv.Itoa(n) + "')<=>" + id
	}
	var digits []string
	for n := range bitConnected {
		digits = append(digits, held(statusStart+n))
	}
	digits = append(digits, held(bits.TrailingZeros8(uint8(Operates))), "IS_USED_LOCK('"+serverLock+"')<=>"+id)
	return "CONCAT(" + strings.Join(digits, ",") + ")"
}

// ParseSettings returns a status without connections, and whether the monitor has the flag Operates. The status is not Known
// if the connection announces none, or no longer holds the server lock.
func ParseSettings(digits string) (s Status, operates bool) {
	if len(digits) != bitConnected+2 || digits[bitConnected+1] != '1' {
		return Status{}, false
	}
	return parseStatus(digits[:bitConnected]).decode(), digits[bitConnected] == '1'
}
