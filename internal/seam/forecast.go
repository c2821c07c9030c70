package seam

import "github.com/lockstep-ha/lockstep/internal/base/members"

// Foresee has a *monitor.Monitor that is being made pass a forecast to a function before it publishes each view. That is for the dry
// runs of lockstepctl, which must not write a request to the servers. Package monitor sets it, like Replace.
var Foresee func(monitor any, take func(members.Forecast))

// Forecasts returns a monitor.Option that calls Foresee. M is monitor.Monitor.
func Forecasts[M any](take func(members.Forecast)) func(*M) {
	return func(monitor *M) { Foresee(monitor, take) }
}
