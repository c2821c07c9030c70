package statetable

import (
	"encoding/json"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// AloneName is the name of the row that holds an Alone as JSON. The row has no time, so the monitors of all releases leave it
// out when they merge and copy the rows. Each server's copy changes only through SwapAlone.
const AloneName = "alone"

// Alone names the only server that may confirm commits without an acknowledgement. The zero value names none.
type Alone struct {
	Server string `json:"server,omitempty"`
}

// SelectAlone is Select for that row only.
func (t Table) SelectAlone() string { return t.Select() + " AND name=" + sqlquote.String(AloneName) }

// SwapAlone writes the row unless the server's copy has changed since it was read with the version read, which is zero for a
// missing row. A statement that arrives late therefore overwrites nothing. Only reading the row back tells the outcome.
func (t Table) SwapAlone(a Alone, read, version uint64, writer string) string {
	value, err := json.Marshal(a)
	if err != nil {
		panic(err) // it has only a string
	}
	unchanged := fmt.Sprintf("version=%d", read)
	if t.ID != "" { // Select does not show the row of another cluster
		unchanged += " OR LOCATE(" + sqlquote.String(idPrefix) + ", monitor)=1 AND LOCATE(" + sqlquote.String(t.tag()) + ", monitor)<>1"
	}
	// Each assignment sees the results of those before it.
	return fmt.Sprintf("INSERT INTO %s (cluster, name, value, version, monitor, at) VALUES (%s, %s, %s, %d, %s, NULL)"+
		" ON DUPLICATE KEY UPDATE value=IF(%[7]s, VALUES(value), value), version=IF(%[7]s, VALUES(version), version),"+
		" monitor=IF(version=VALUES(version) AND value=VALUES(value), VALUES(monitor), monitor)",
		t, sqlquote.String(t.Cluster), sqlquote.String(AloneName), sqlquote.String(ASCII(value)), version,
		sqlquote.String(t.tag()+writer), unchanged)
}
