package sim

import (
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// withUse draws how the cluster is used. Half of all clusters are installed, and so are two in five of the other prepared ones.
func (o Options) withUse(seed uint64) Options {
	aim := generator(seed, "installed")
	installed := aim.IntN(2) == 0
	if installed {
		o = o.afterPrepare()
		o.Servers = []int{3, 3, 3, 3, 4, 5}[aim.IntN(6)]
		o.Everywhere = false // as in the drop-in
	}
	r := generator(seed, "use")
	o.Backups = r.IntN(3) == 0
	o.Flashback = o.State && r.IntN(4) == 0
	if o.prepared() && generator(seed, "flavor").IntN(4) == 0 {
		o = o.onMySQL()
	}
	if installed || (o.prepared() && r.IntN(5) < 2) {
		if !o.MySQL {
			o = o.afterPrepare() // settings that are merely as safe lack the recovery that removes waiting commits
		}
		o = o.installed()
	}
	// A server that misses a reset while it is removed can only be rebuilt.
	o.Members = o.State && o.Mode == election.MajorityOfAll && !o.Strangers && !o.FenceMinority && !o.Resets && r.IntN(4) == 0
	o.ClosesLogs = o.State && generator(seed, "closed logs").IntN(8) == 0
	o.KeepsReadOnly = o.KeepsReadOnly || generator(seed, "keeps read_only").IntN(2) == 0
	o.Spares = generator(seed, "spares").IntN(4) == 0
	return o
}

// installed gives the monitors the keys that init writes, and the defaults of all others.
func (o Options) installed() Options {
	o.Interval, o.Timeout, o.Floor = time.Second, 2*time.Second, locks.DefaultWaitTimeoutFloor
	o.Block, o.AutoAck = operation.DefaultFailoverBlock, 2*time.Minute
	o.KeepsReadOnly = true
	o.Flashback, o.WriteProbe, o.Layout = true, true, Layout{SilentDelay: 3 * time.Second}
	o.Heal, o.Checks, o.Strangers, o.Apart, o.FenceMinority, o.FenceOften = false, false, false, false, false, 0
	if o.Servers > 2 {
		o.Mode, o.Calm = election.MajorityOfAll, false
	}
	return o
}

// isInstalled reports whether the cluster is as init and prepare leave it. No other one has auto_ack_after.
func (o Options) isInstalled() bool { return o.AutoAck > 0 && o.prepared() }
