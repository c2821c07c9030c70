package evidence

import (
	"slices"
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
}

// Recalled follows a Doubt that another monitor has stored, until the servers dispel it. The zero value has none.
type Recalled struct {
	killed    gtid.Position
	shutdowns Shutdowns
}

// Recall begins to follow a Doubt that has just been read.
func Recall(d Doubt, now time.Duration) Recalled {
	r := Recalled{shutdowns: Shutdowns{missing: d.Missing.Set(), down: d.ShutDown, since: now}}
	if d.Missing.Set().IsEmpty() {
		r.killed = d.Missing
	}
	return r
}

// Observe takes in one tick for server i.
func (r *Recalled) Observe(servers []topology.Server, i int) {
	s := &servers[i]
	r.shutdowns.settle(servers, i)
	if r.shutdowns.isBack(s) {
		r.killed = r.killed.Within(s.BinlogState)
	}
	r.killed = r.killed.Except(func(id gtid.GTID) bool {
		has := func(o topology.Server) bool { return o.Name != s.Name && o.SameAs == "" && hasReceived(&o, id) }
		return slices.ContainsFunc(servers, has)
	}, gtid.Set{})
}

// With adds what this monitor has seen itself.
func (r *Recalled) With(kills *Kills, shutdowns *Shutdowns) Doubt {
	killed, _ := gtid.ParsePosition(kills.Missing()) // it was formatted from a GTID
	if gtid.Backlog(r.killed, killed) > 0 {
		killed = r.killed
	}
	if !killed.IsEmpty() {
		return Doubt{Missing: killed}
	}
	return Doubt{gtid.PositionOfSet(shutdowns.missing.Union(r.shutdowns.missing)), shutdowns.Open() || r.shutdowns.Open()}
}
