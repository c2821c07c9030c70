package statetable

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// ClosedName is the name of the row that holds a Closed as JSON.
const ClosedName = "closed"

// Closed keeps the monitors from changing any server until lockstepctl recover has ended. The zero value is open.
type Closed struct {
	// Restored is why a monitor takes the servers to be restored from a backup.
	Restored string `json:"restored,omitempty"`
	// Recovering is the server that the command is about to make writable.
	Recovering string `json:"recovering,omitempty"`
	// WasWritable is true if that server was writable from the start. Then only the command can say that it has ended.
	WasWritable bool `json:"was_writable,omitempty"`
}

// Void takes the time from all rows, so that the monitors of all releases leave them out. It clears the row AloneName, which has no time.
func (t Table) Void() string {
	return fmt.Sprintf("UPDATE %s SET at=NULL, value=IF(name=%s, '{}', value) WHERE cluster=%s",
		t, sqlquote.String(AloneName), sqlquote.String(t.Cluster))
}
