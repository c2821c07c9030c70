package evidence

import (
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Doubt is what a monitor knows of the commits that one server has confirmed without an acknowledgement.
type Doubt struct {
	// Missing is how far such commits are on no other server.
	Missing gtid.Position
	// ShutDown is Shutdowns.Open.
	ShutDown bool
	// Asynchronous is true if the server has taken writes without lossless semi-sync that Missing does not include yet.
	Asynchronous bool
	// Unverified is true if only the server has some transactions, and they are not known to wait.
	Unverified bool
}

// Exposed reports whether the server may have the only copy of a confirmed commit, for another reason than its shutdown.
func (d Doubt) Exposed() bool {
	return d.Asynchronous || d.Unverified || !d.ShutDown && !d.Missing.IsEmpty()
}

// Recalled follows a Doubt that another monitor has stored, until the servers dispel it. The zero value has none.
type Recalled struct {
	missing   gtid.Position
	shutdowns Shutdowns
}

// Recall begins to follow a Doubt that has just been read.
func Recall(d Doubt, now time.Duration) Recalled {
	if d.ShutDown {
		return Recalled{shutdowns: Shutdowns{missing: d.Missing.Set(), down: true, since: now}}
	}
	return Recalled{missing: d.Missing, shutdowns: Shutdowns{since: now}}
}

// Observe takes in one tick for server i.
func (r *Recalled) Observe(servers []topology.Server, i int) {
	s := &servers[i]
	r.shutdowns.settle(servers, i)
	if r.shutdowns.isBack(s) {
		r.missing = r.missing.Within(s.BinlogState)
	}
	r.missing = onlyOn(servers, s, r.missing)
}

// With adds what this monitor has seen itself.
func (r *Recalled) With(kills *Kills, shutdowns *Shutdowns) Doubt {
	killed, _ := gtid.ParsePosition(kills.Missing()) // it was formatted from a GTID
	released := gtid.PositionOfSet(shutdowns.missing.Union(r.shutdowns.missing))
	return Doubt{Missing: union(union(killed, released), r.missing), ShutDown: shutdowns.Open() || r.shutdowns.Open()}
}
