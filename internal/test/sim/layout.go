package sim

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Layout is how servers and monitors, given by index, differ from one another, and which optional ways of
// failing over are on. In the zero value all are alike.
type Layout struct {
	MustNot []int `json:"must_not,omitempty"`
	Prefer  []int `json:"prefer,omitempty"`
	// Remote servers are in a second site.
	Remote       []int `json:"remote,omitempty"`
	SameSiteOnly bool  `json:"same_site_only,omitempty"`
	// Sites has the site of each server, instead of Remote. CrossSite is cross_site_semi_sync, with the drop-ins of prepare
	// on all servers but those of StartsAcknowledging.
	Sites               []string `json:"sites,omitempty"`
	CrossSite           bool     `json:"cross_site_semi_sync,omitempty"`
	StartsAcknowledging []int    `json:"starts_acknowledging,omitempty"`
	// Asynchronous servers do not acknowledge, by their my.cnf.
	Asynchronous   []int                    `json:"asynchronous,omitempty"`
	NoAcknowledger operation.NoAcknowledger `json:"no_acknowledger,omitempty"`
	SilentDelay    time.Duration            `json:"silent_primary_delay,omitempty"`
	// Filtered servers have a replication filter.
	Filtered []int `json:"filtered,omitempty"`
	// Witnesses only vote.
	Witnesses []int `json:"witnesses,omitempty"`
	// Delay is by how much the last server is delayed.
	Delay time.Duration `json:"delay,omitempty"`
	// Manual monitors have auto_failover off, and hand the majority over.
	Manual []int `json:"manual,omitempty"`
}

// drawLayout leaves half of the runs uniform.
func drawLayout(seed uint64, o Options) (l Layout) {
	r := generator(seed, "layout")
	if r.IntN(2) == 0 {
		return l
	}
	replica := func(oneIn int) []int {
		if o.Servers < 3 || r.IntN(oneIn) > 0 {
			return nil
		}
		return []int{1 + r.IntN(o.Servers-1)}
	}
	l.MustNot, l.Prefer, l.Remote = replica(2), replica(2), replica(3)
	l.SameSiteOnly = l.Remote != nil && r.IntN(2) == 0
	if !o.Chain && !o.Cuts { // both need the replica side of semi-sync
		l.Asynchronous = replica(2)
	}
	if r.IntN(3) == 0 {
		l.NoAcknowledger = operation.NoAcknowledgerAsync
	}
	if !o.Strangers && r.IntN(2) == 0 {
		l.Manual = r.Perm(o.Monitors)[:1+r.IntN(o.Monitors-1)]
	}
	if r.IntN(2) == 0 {
		l.SilentDelay = time.Duration(1+r.IntN(4)) * time.Second
	}
	return l
}

// startsAcknowledging reports whether the my.cnf of server i turns the replica side of semi-sync on.
func (l Layout) startsAcknowledging(i int) bool {
	if l.CrossSite {
		return slices.Contains(l.StartsAcknowledging, i)
	}
	return !slices.Contains(l.Asynchronous, i)
}

// apply puts the layout into the configuration of monitor m.
func (l Layout) apply(m int, cfg *monitor.Config) {
	cfg.Policy.AutoFailover = !slices.Contains(l.Manual, m)
	cfg.Policy.SameSiteOnly, cfg.Policy.NoAcknowledger = l.SameSiteOnly, l.NoAcknowledger
	cfg.Policy.SilentPrimaryDelay = l.SilentDelay
	cfg.Policy.CrossSiteSemiSync = l.CrossSite
	if len(l.Filtered) > 0 { // with a drained replica the cluster is never healthy, and D1 would check nothing
		cfg.Policy.MayDiffer = []string{evidence.FiltersMayDiffer}
	}
	for i, site := range l.Sites {
		cfg.Servers[i].Site = site
	}
	for _, i := range l.Prefer {
		cfg.Servers[i].Promotion = topology.Prefer
	}
	for _, i := range l.MustNot {
		cfg.Servers[i].Promotion = topology.MustNot
	}
	for _, i := range l.Witnesses {
		cfg.Servers[i].Witness = true
	}
	for _, i := range l.Remote {
		cfg.Servers[i].Site = "remote"
	}
}
