package repair

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
)

// lowerNetTimeout shortens the next connection attempt of a replica, for which a failover would have to wait.
var lowerNetTimeout = &Rule{Name: "lower_net_timeout", Plan: func(in *Input) (fixes []Fix) {
	if in.Operating || in.State.Paused || !in.Serving() {
		return nil
	}
	for i := range in.Servers {
		sv := &in.Servers[i]
		if sql := attach.LowerNetTimeout(sv, in.Servers, in.Policy.SilentPrimaryDelay); sql != nil && in.available(sv) {
			fixes = append(fixes, Fix{Call: in.call(sv, sql...), Retry: in.Timing.Interval, RetryFailed: time.Minute,
				Log: Log{Event: "net_timeout_lowered", Routine: true,
					Message: "slave_net_timeout is lowered on a connected replica, because a connection attempt would delay a failover"}})
		}
	}
	return fixes
}}
