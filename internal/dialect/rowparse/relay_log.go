package rowparse

import (
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
)

// RelayLogUnopened is topology.Replication.RelayLogUnopened. No server shows an error before the first attempt to start, so
// the signs are indirect. A wrong guess only gives wrong advice and a wrong forecast, and that attempt corrects it.
func RelayLogUnopened(row sqlrows.Row, r *topology.Replication) bool {
	if r.IO != "No" || r.SQL != "No" || r.SourceServerID != 0 {
		return false
	}
	file := row.String("Relay_Log_File")
	uncounted := file != "" && row.String("Relay_Log_Space") == "0" // an open relay log has at least a header
	// MySQL begins again with the first file if all were deleted. A repointing does too, but it forgets the source's position.
	begunAgain := strings.HasSuffix(file, ".000001") && r.UsesGTID && row.String("Relay_Source_Log_File") != ""
	return uncounted || begunAgain || r.SQLErrno == sqlcode.ServerReplicaAMInitRepository
}
