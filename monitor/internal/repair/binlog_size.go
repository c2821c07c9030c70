package repair

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

// rotatePause lets the size be measured again.
const rotatePause = 5 * time.Second

// rotateBinlog keeps the current binary log of each possible successor small, where max_binlog_size does not. After a failure
// it is too late for that, because the positions of the other replicas are in the large file.
var rotateBinlog = &Rule{Name: "rotate_binlog", Plan: func(in *Input) (fixes []Fix) {
	if !in.Policy.AutoFailover || in.State.Paused || in.Operating || !in.Serving() {
		return nil
	}
	for i := range in.Servers {
		sv := &in.Servers[i]
		if sv.UnindexedBinlog > serversql.MaxUnindexedBinlog && in.available(sv) &&
			sv.Promotion != topology.MustNot && serversql.MayRotateBinlog(sv) {
			call := in.call(sv, serversql.RotateBinlog)
			call.Aside, call.Patience = true, in.Timing.Interval/4 // the server syncs the file and purges expired ones
			fixes = append(fixes, Fix{Call: call, Retry: rotatePause + in.Timing.Interval, Log: Log{Event: "binlog_rotated", Routine: true,
				Message: "a large binary log is rotated, because it would delay a failover; lockstepctl prepare lowers max_binlog_size"}})
		}
	}
	return fixes
}}
