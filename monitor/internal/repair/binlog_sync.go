package repair

import "github.com/lockstep-ha/lockstep/internal/base/serversql"

// restoreBinlogSync ends a relaxation that has outlasted its failover. It only takes back Lockstep's own change, so it
// also runs during a pause and on a server in maintenance.
var restoreBinlogSync = &Rule{Name: "restore_sync_binlog", Plan: func(in *Input) (fixes []Fix) {
	for i := range in.Servers {
		if sv := &in.Servers[i]; sv.Up() && sv.Durability.Relaxed && sv.SameAs == "" {
			call := in.call(sv, serversql.RestoreSyncBinlog)
			call.Aside, call.Patience = true, in.Timing.Interval/4 // the sync can take long
			fixes = append(fixes, Fix{Call: call, Retry: in.Timing.Settle,
				Log: Log{Event: "sync_binlog_restored", Message: "sync_binlog is set to 1 again after a failover's catch-up"}})
		}
	}
	return fixes
}}
