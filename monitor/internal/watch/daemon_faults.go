package watch

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// daemonFaults are the faults that a daemon announces. Its peers learn only the kind, and word it for one daemon or for several.
var daemonFaults = []struct {
	bit                        presence.Faults
	code, one, several, remedy string
}{
	{presence.HookFailed, report.CodeHookFailed, " has a hook that has failed", " have hooks that have failed", report.HookRemedy},
	{presence.ReloadFailed, report.CodeReloadFailed, " has refused a reload", " have refused a reload", report.ReloadRemedy},
}

// faultsToAnnounce selects the faults of the daemon itself from all that are attached to its monitor.
func faultsToAnnounce(t view.Traffic) (faults presence.Faults) {
	for _, kind := range daemonFaults {
		if slices.ContainsFunc(t.Faults, func(f view.FaultView) bool { return f.Code == kind.code }) {
			faults |= kind.bit
		}
	}
	if t.Unheard {
		faults |= presence.Unheard
	}
	return faults
}

// addDaemonFaults adds one fault of each kind that other daemons announce, and says who raises the alarms.
func (b *Builder) addDaemonFaults(v *view.View) {
	own := faultsToAnnounce(b.drains.traffic)
	if own == 0 && !slices.ContainsFunc(b.Rosters, hasFaultyPeer) {
		return
	}
	self := b.Config.announcement(b.instance)
	self.Faults = own
	daemons := append(peersOf(b.Rosters), self)
	slices.SortFunc(daemons, func(a, b presence.Announcement) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Instance, b.Instance))
	})
	facts := view.DaemonsOf(v)
	for _, kind := range daemonFaults {
		for _, f := range b.drains.traffic.Faults {
			if f.Code == kind.code {
				facts.Own = append(facts.Own, f)
			}
		}
		var names []string
		for _, d := range daemons {
			if d.Faults.Has(kind.bit) && d.Instance != self.Instance {
				names = append(names, d.Name)
			}
		}
		if names == nil {
			continue
		}
		text := "the daemon " + names[0] + kind.one
		if len(names) > 1 {
			text = "the daemons " + human.List(names, "and") + kind.several
		}
		f := view.FaultView{Code: kind.code, Text: text, Remedy: kind.remedy}
		if facts.Peers == nil {
			facts.Peers = map[view.FaultView][]string{}
		}
		v.Faults, facts.Peers[f] = append(v.Faults, f), names
	}
	if b.Config.Passive { // the others do not see this monitor, so it cannot be their choice
		daemons = slices.DeleteFunc(daemons, func(d presence.Announcement) bool { return d.Instance == self.Instance })
	}
	if i := slices.IndexFunc(v.Monitors, func(p view.PeerView) bool { return p.Primary }); i >= 0 {
		deputy := deputyOf(v.Monitors[i].Name, daemons)
		facts.HasDeputy, facts.IsDeputy = deputy != 0, deputy == self.Instance
	}
}

func hasFaultyPeer(r presence.Roster) bool {
	return slices.ContainsFunc(r.Peers, func(p presence.Peer) bool { return p.Faults != 0 })
}

// peersOf merges the rosters of all servers.
func peersOf(rosters []presence.Roster) (peers []presence.Announcement) {
	index := map[uint32]int{}
	for _, r := range rosters {
		for _, p := range r.Peers {
			if i, listed := index[p.Instance]; listed {
				peers[i].Faults |= p.Faults
				continue
			}
			index[p.Instance], peers = len(peers), append(peers, p.Announcement)
		}
	}
	return peers
}

// deputyOf returns the instance of the daemon that reports failed hooks because the primary monitor's alarms reach nobody; zero for
// none. Every monitor chooses the same: the first with working hooks and the same version, as in release 0.11.0.
func deputyOf(leader string, daemons []presence.Announcement) uint32 {
	i := slices.IndexFunc(daemons, func(d presence.Announcement) bool { return d.Name == leader && d.Faults.Has(presence.Unheard) })
	if i < 0 {
		return 0
	}
	for _, d := range daemons {
		if !d.Faults.Has(presence.Unheard) && d.Version == daemons[i].Version {
			return d.Instance
		}
	}
	return 0
}
