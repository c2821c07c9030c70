package throttle

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/topology"
)

// A monitor makes a MariaDB replica read its source's binary log slowly, with values that it can tell from the operator's.
// See docs/design/ports.md#the-speed-limit.

const (
	speedVariable = "read_binlog_speed_limit"
	// A monitor's limit is a multiple of speedStep plus markedSpeed, in KiB a second. Other releases read the mark.
	speedStep, markedSpeed = 10, 7
	// leastSpeed lets a row event of the usual 8 KiB pass within MaxDelay.
	leastSpeed, mostSpeed = 40, 1 << 30
)

// SpeedLimit is what a server shows, and what its operator has set, in KiB a second. Zero is no limit.
type SpeedLimit struct{ Shown, Own uint64 }

// SpeedLimitOf reads the probe of a server. saved are the operators' values of the servers that a monitor may have limited.
// The mark is too short to count without such an entry.
func SpeedLimitOf(sv *topology.Server, saved map[string]uint64) SpeedLimit {
	if own, known := saved[sv.Name]; known && sv.ReadSpeedLimit%speedStep == markedSpeed {
		return SpeedLimit{sv.ReadSpeedLimit, own}
	}
	return SpeedLimit{sv.ReadSpeedLimit, sv.ReadSpeedLimit}
}

// Changed reports whether there is something to restore.
func (s SpeedLimit) Changed() bool { return s.Shown != s.Own }

// Added is the limit that a monitor has set, in bytes a second; zero for none.
func (s SpeedLimit) Added() float64 {
	if !s.Changed() {
		return 0
	}
	return float64(s.Shown) * 1024
}

// For returns the value that limits the server to about a number of bytes a second. That is Own for zero, and if the
// operator's limit is lower.
func (s SpeedLimit) For(bytes float64) uint64 {
	value := uint64(min(max(bytes/1024, leastSpeed), mostSpeed))/speedStep*speedStep + markedSpeed
	if bytes == 0 || s.Own != 0 && s.Own < value {
		return s.Own
	}
	return value
}

// Set returns the statement that sets a result of For. It has no effect if the variable has changed since the probe.
func (s SpeedLimit) Set(value uint64) string {
	return "SET " + assignIf(fmt.Sprintf("@@global.%s=%d", speedVariable, s.Shown), speedVariable, value)
}

// Restore returns the statement that replaces any monitor's value with the operator's.
func (s SpeedLimit) Restore() string {
	return "SET " + assignIf(fmt.Sprintf("@@global.%s MOD %d=%d", speedVariable, speedStep, markedSpeed), speedVariable, s.Own)
}

// OwnText names the operator's value.
func (s SpeedLimit) OwnText() string { return fmt.Sprintf("%s=%d", speedVariable, s.Own) }
